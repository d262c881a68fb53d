import Operations

/// The options of a recall, in a query string, a body or the arguments of a tool. Each source throws its own errors.
public protocol RecallFields {
    func text(_ key: String) throws -> String?
    func unsigned(_ key: String) throws -> Int?
    func integer(_ key: String) throws -> Int?
    func number(_ key: String) throws -> Double?
    func bool(_ key: String) throws -> Bool?
    func tier(_ key: String) throws -> Tier?
    func time(_ key: String, isEnd: Bool) throws -> String?
    func tags(_ key: String) throws -> [String]
    func filter() throws -> ValueFilter?
}

extension RecallQuery {
    /// Decodes the options of a recall. Their order here decides which of several errors a client sees.
    public init(context: String, _ fields: any RecallFields, isInFleet: Bool) throws {
        self.init(context: context, namespace: try fields.text("namespace"))
        limit = try fields.unsigned("limit") ?? limit
        tags = try fields.tags("tags")
        since = try fields.time("since", isEnd: false)
        until = try fields.time("until", isEnd: true)
        asAgent = try fields.text("as_agent")
        budgetTokens = try fields.unsigned("budget_tokens")
        if let name = try fields.text("ranking") { ranking = try Self.ranking(named: name) }
        minScore = try fields.number("min_score")
        tier = try fields.tier("tier")
        filter = try fields.filter()
        wantsPassages = try fields.bool("snippet") ?? false
        wantsLaterFacts = try fields.bool("later_facts")
        if try fields.bool("superseded") == false { omitsSuperseded = true }
        utcOffsetMinutes = try fields.integer("utc_offset_minutes") ?? 0
        mayUseSharedIndex = try fields.bool("all_shards") != true
        if isInFleet { writtenShards = try Self.shards(after: fields.text("after")) }
        if try fields.bool("subtree") == true { reach = .subtree }
    }

    /// Returns the shards of `SHARD:INDEX,...`. The indexes need no check, because the recall is then linearizable.
    private static func shards(after text: String?) throws -> [String] {
        try (text ?? "").split(separator: ",").map { write in
            guard let match = write.wholeMatch(of: #/\s*([^:]+):[0-9]+\s*/#) else {
                throw APIFailure.badRequest(
                    "after takes the X-Mneme-Shard and X-Mneme-Applied-Index of writes, as in s2:812,s5:97; "
                        + "for a time, use since")
            }
            return String(match.1)
        }
    }

    private static func ranking(named text: String) throws -> Ranking {
        guard let ranking = Ranking(rawValue: text) else {
            let known = Ranking.allCases.map(\.rawValue).joined(separator: ", ")
            throw APIFailure.badRequest("ranking must be one of \(known)")
        }
        return ranking
    }
}

extension QueryParameters: RecallFields {
    public func tags(_ key: String) throws -> [String] { try text(key).map { [$0] } ?? [] }
}

extension BodyFields: RecallFields {
    public func text(_ key: String) throws -> String? { try optionalText(key) }
    public func unsigned(_ key: String) throws -> Int? { try optionalUnsigned(key) }
    public func integer(_ key: String) throws -> Int? { try optionalInteger32(key) }
    public func number(_ key: String) throws -> Double? { try optionalDouble(key) }
    public func bool(_ key: String) throws -> Bool? { try optionalBool(key) }
    public func tier(_ key: String) throws -> Tier? { try optionalTier(key) }
    public func tags(_ key: String) throws -> [String] {
        if case .array = value(key) { try texts(key) } else { try text(key).map { [$0] } ?? [] }
    }
}
