import APICodec
import Operations

/// Decodes the steps and reads of the record routes.
extension RecordFields {
    private static let contentNames = ["value", "bytes", "text", "ttl_secs", "vector", "vectors"]
    private static let conditionNames = ["if_version", "if_absent", "or_skip"]
    /// The length of the keys that appends get.
    private static let appendedKey = String(repeating: "0", count: 20)

    /// Decodes the body of a write.
    func steps() throws(APIFailure) -> [RecordStep] {
        try allow(["steps"])
        var valueBytes = 0
        let steps = try objects("steps").map { step throws(APIFailure) in try step.step(&valueBytes) }
        guard valueBytes <= RecordLimits.writeBytesMax else {
            let problem =
                "have \(valueBytes) bytes of values and vectors; send at most \(RecordLimits.writeBytesMax) at once"
            throw failure("steps", problem, status: 413)
        }
        return steps
    }

    private func step(_ valueBytes: inout Int) throws(APIFailure) -> RecordStep {
        try refuseNull("if_version", "if_absent", "key_prefix", "oldest")
        let (action, condition): (RecordStep.Action, RecordStep.Condition?)
        condition = try self.condition()
        switch try text("op") {
        case "put":
            try allow(["op", "space", "key"] + Self.contentNames + Self.conditionNames)
            let (space, key) = try name()
            action = .put(space, key: key, try content(&valueBytes))
        case "delete":
            try allow(["op", "space", "key"] + Self.conditionNames)
            let (space, key) = try name()
            action = .delete(space, key: key)
        case "delete_prefix":
            try allow(["op", "space", "prefix", "key_prefix"])
            action = .deleteAll(try removedSelection())
        case "append":
            try allow(["op", "space"] + Self.contentNames)
            action = try .append(space(key: Self.appendedKey), content(&valueBytes))
        case "pop":
            try allow(["op", "space", "oldest", "if_version", "or_skip"])
            action = try .pop(space(), oldest: flag("oldest") == true)
        case "check":
            try allow(["op", "space", "key"] + Self.conditionNames)
            guard condition != nil else { throw failure("if_version", "or if_absent is required in a check") }
            let (space, key) = try name()
            action = .check(space, key: key)
        default: throw failure("op", "must be put, delete, delete_prefix, append, pop or check")
        }
        return RecordStep(action, if: condition)
    }

    private func condition() throws(APIFailure) -> RecordStep.Condition? {
        let version = try count("if_version")
        let isAbsent = try flag("if_absent") == true
        let skips = try flag("or_skip") == true
        guard version == nil || !isAbsent else { throw failure("if_version", "and if_absent exclude each other") }
        if version != nil || isAbsent { return .init(version: version.map { Int64($0) }, skips: skips) }
        guard !skips else { throw failure("or_skip", "needs a condition: add if_version or if_absent") }
        return nil
    }

    func content(_ valueBytes: inout Int, jsonName: String = "value") throws(APIFailure) -> RecordContent {
        let json = try self.text(jsonName)
        let bytes = try base64("bytes")
        let text = try self.text("text")
        guard json == nil || bytes == nil, let value = json.map({ Array($0.utf8) }) ?? bytes else {
            throw failure(jsonName, "or bytes is required, but not both")
        }
        let sizes = [
            (json == nil ? "bytes" : jsonName, value.count, RecordLimits.valueBytesMax),
            ("text", text?.utf8.count ?? 0, RecordLimits.textBytesMax),
        ]
        for (name, size, limit) in sizes where size > limit {
            throw failure(name, "must have at most \(limit) bytes, not \(size)", status: 413)
        }
        let vectors = try vectors()
        valueBytes += value.count + (vectors?.byteCount ?? 0)
        let secondsMax = RecordLimits.ttlSecondsMax
        let ttl = try optional("ttl_secs", "a number above 0 and at most \(secondsMax), which is 100 years") { value in
            value.doubleValue.flatMap { $0 > 0 && $0 <= Double(secondsMax) ? max(1, Int64(($0 * 1e9).rounded())) : nil }
        }
        return RecordContent(value, isJSON: json != nil, text: text, ttlNanoseconds: ttl, vectors: vectors)
    }

    /// Decodes the body of a read.
    func queries() throws(APIFailure) -> [RecordQuery] {
        try allow(["reads"])
        return try objects("reads").map { read throws(APIFailure) in try read.query() }
    }

    private func query() throws(APIFailure) -> RecordQuery {
        try refuseNull("key")
        var query: RecordQuery
        if try text("key") != nil {
            try allow(["space", "key", "cursor", "renew", "values", "with_vectors"])
            let (space, key) = try name()
            query = RecordQuery(RecordSelection(space), key: key)
        } else {
            try allow([
                "space", "prefix", "key", "key_prefix", "key_from", "key_before", "order", "descending", "filter",
                "query", "vector", "limit", "offset", "cursor", "renew", "values", "with_vectors",
            ])
            query = RecordQuery(try selection())
            let order = try optional("order", "key or version") { $0.stringValue.flatMap(RecordQuery.Order.init) }
            query.order = order ?? query.order
            query.isDescending = try flag("descending") ?? false
            query.filter = try filter()
            query.limit = try count("limit") ?? query.limit
        }
        query.cursor = try cursor()
        query.search = try search()
        query.vector = try vectors()
        if query.isRanked { try checkRanking(of: query) }
        query.includesVectors = try flag("with_vectors") ?? false
        query.renews = try flag("renew") ?? false
        query.includesValues = try flag("values") ?? true
        return query
    }

    private func search() throws(APIFailure) -> TextQuery? {
        guard let query = try text("query") else { return nil }
        guard query.utf8.count <= RecordLimits.textBytesMax else {
            let problem = "must have at most \(RecordLimits.textBytesMax) bytes, not \(query.utf8.count)"
            throw failure("query", problem, status: 413)
        }
        return TextQuery(query)
    }

    private func checkRanking(of query: RecordQuery) throws(APIFailure) {
        guard query.search == nil || query.vector == nil else {
            throw failure("query", "and vector exclude each other; send one read for each")
        }
        let name = query.vector == nil ? "query" : "vector"
        guard try text("order") == nil, !query.isDescending else {
            throw failure(name, "returns the best match first; omit order and descending")
        }
        guard query.cursor.isOffset else { throw failure("cursor", "belongs to a read without a \(name); omit it") }
    }

    private func filter() throws(APIFailure) -> ValueFilter? {
        guard let json = try text("filter"), json != "null" else { return nil }
        do throws(ValueFilter.Invalid) { return try ValueFilter(json: Array(json.utf8)) } catch {
            throw failure("filter", "is invalid: \(error.message)")
        }
    }

    /// Decodes the body of a request for spaces.
    func spaceQuery() throws(APIFailure) -> SpaceQuery {
        try allow(["prefix", "suffix", "depth", "limit", "offset", "cursor", "counts"])
        var query = SpaceQuery()
        query.prefix = try pattern("prefix") ?? []
        query.suffix = try pattern("suffix") ?? []
        query.depth = try count("depth", from: 1) ?? query.depth
        query.limit = try count("limit") ?? query.limit
        query.cursor = try cursor()
        query.includesCounts = try flag("counts") ?? true
        return query
    }
}
