import JSON
import Operations

/// The six tools of the `agent` profile. They work in the agent's project, and answer in plain text.
enum ProjectTools {
    static let all = [remember, recall, get, correct, forget, list].map(\.plain)

    static let instructions =
        "Long-term memory for this project and user. Call recall before you start a task or answer about earlier "
        + "work. Call remember for lasting facts, decisions and preferences, and correct when one has changed."

    /// Programs detect an empty result by the word `Nothing`. Other results begin with an id and a date.
    private static let nothingRelevant = "Nothing relevant found."
    private static let nothingListed = "Nothing to list."
    private static let limitMax = 50
    private static let budgets = 100...20_000
    private static let budgetDefault = 1_000
    private static let relatedBudget = 400

    /// Set by the hooks, whose results reach the agent without being asked for.
    private static let hookArgument = Property.flag("hook").unlisted
    private static let idArgument = Property.text("id", "From recall or list.").required
    private static let namespaceArgument = Property.text("namespace", "Only to read another project.")
    private static let budgetArgument = Property.integer("budget_tokens", "Size limit of the result.").or(
        .count(budgetDefault))

    private static func limitArgument(_ fallback: Int) -> Property {
        Property.integer("limit", "Most memories to return.").or(.count(fallback))
    }

    private static let remember = Tool(
        "remember", .ensures, "Keep a fact, decision or preference for later conversations. It never expires.",
        [
            .text("text", "One statement that makes sense on its own.").required,
            .text("namespace", "Omit for this project; global for what holds in all projects."),
            .text("replaces", "Id of a memory that this makes outdated."),
            .optionalFlag("pin", "Give it at the start of every conversation."),
        ]
    ) { call in
        let project = try destination(of: call)
        let text = try call.requiredText("text")
        let pins = call.flag("pin")
        if call.name("replaces")?.isEmpty == false {
            return try await replace(call.requiredName("replaces"), in: project, pins: pins, call)
        }
        var fact = RememberInput(text, in: project, source: "claude")
        fact.pins = pins
        switch try await call.operations.remember(fact, call.caller).value {
        case .waitsForApproval(let id, _): return waiting(for: id)
        case .done(let memory):
            let verb = memory.isNew ? "Remembered" : "Already remembered"
            var answer = "\(verb) as \(MemoryLines.shortID(memory.id)) in \(project)."
            if call.project == nil, call.name("namespace") == nil {
                answer += "\nWarning: no project is open, so every project sees this. To limit it, give namespace."
            }
            // Models fill in names such as `project` or `user`, and would never see the memory again.
            let own = call.project ?? "global"
            let isSeen =
                project == "global" || own == project || own.isBelow(namespace: project)
                || call.personal?.isShared(project) == true
            let warning = "Recall in this project (\(own)) will not find it. To keep it here, omit namespace."
            let advice =
                "Related memories. If one is now outdated, call remember with the same text and replaces: its id."
            let warnings = [isSeen ? nil : warning, memory.warning].compactMap { $0 }
            return joined([answer] + warnings + lines(advice, memory.related, in: project, call), nil)
        }
    }

    private static let recall = Tool(
        "recall", .reads, "Find relevant memories of this project and global ones. Returns id, date and text.",
        [
            .text("query", "A question or topic in plain words.").required, limitArgument(10), budgetArgument,
            namespaceArgument, .filter,
            .optionalFlag("rerank", "Whether to use the reranker.").unlisted, .minScore.unlisted, hookArgument,
        ]
    ) { call in
        let project = try namespace(of: call)
        let limit = try count(of: call, or: 10)
        let text = try call.requiredName("query")
        if text.isEmpty { throw CallFailure("query is empty; give a question, or call list") }
        // Each hit can be followed by the memory that it supersedes, which is not shown.
        var query = RecallQuery(context: text, namespace: project, limit: 2 * limit, asAgent: call.caller.asAgent)
        query.reach = .project
        query.wantsPassages = true
        query.wantsLaterFacts = true
        query.shared = call.shared
        let minScore = call.number(Property.minScore.name)
        query.minScore = minScore ?? ProjectRecall.weakRelevanceMin
        query.utcOffsetMinutes = call.utcOffsetMinutes
        query.filter = try call.filter()
        if call.featureTier == .keyword { query.ranking = .keyword }
        let languageHint = call.operations.languageHint(for: query)
        if call.flag(hookArgument.name) {
            query.minScore = nil
            let hits = try await PromptRecall(on: call.operations, as: call.caller).hits(for: query, limit: limit)
            let (lines, shown) = try fit(hits, hits.count, project, call)
            call.operations.countAccess(of: shown, by: query, call.caller)
            return joined(lines.isEmpty ? [nothingRelevant] : lines, languageHint)
        }
        let found = try await call.operations.recall(
            query, touches: false, reranks: call.arguments["rerank"]?.boolValue,
            prefersReranking: call.prefersReranking, call.caller
        ).value
        let current = found.hits.filter(\.isCurrentFact)
        // A caller with a threshold of its own gets nothing else.
        let chosen = minScore == nil ? try await ProjectRecall(current, of: query, in: project, call) : nil
        let hits = chosen?.hits ?? current
        let advice = chosen?.advice ?? []
        let (lines, fitting) = try fit(hits, limit, project, call)
        if lines.isEmpty { return joined([nothingRelevant] + advice, call.operations.hint(for: query, found)) }
        let shown = Set(fitting.map(\.memory.id))
        call.operations.countAccess(of: current.filter { shown.contains($0.memory.id) }, by: query, call.caller)
        let missing = min(limit, hits.count) - lines.count
        return joined(lines + advice, missing > 0 ? "\(missing) more; raise budget_tokens." : languageHint)
    }

    /// Returns the hits that the limit and the budget allow, with their lines.
    private static func fit(
        _ hits: [RecallHit], _ limit: Int, _ project: String, _ call: ToolCall
    ) throws -> (lines: [String], hits: [RecallHit]) {
        func lines(_ hits: [RecallHit]) throws -> [String] {
            try MemoryLines(Array(hits.prefix(limit)), project: project, budgetTokens: budget(of: call), call).lines
        }
        var shown = try lines(hits)
        let ordered = hits.keepingBest(within: shown.count)
        if ordered.first?.memory.id != hits.first?.memory.id { shown = try lines(ordered) }
        return (shown, Array(ordered.prefix(shown.count)))
    }

    private static let list = Tool(
        "list", .reads, "Browse the memories of this project and global ones, important and new ones first.",
        [
            limitArgument(20), .integer("offset", "Memories to skip."), budgetArgument, namespaceArgument, .filter,
            hookArgument,
        ]
    ) { call in
        let project = try namespace(of: call)
        let limit = try count(of: call, or: 20)
        let offset = call.integer("offset") ?? 0
        let isStart = call.flag(hookArgument.name)
        let found =
            try await isStart
            ? StartMemories.of(project, filter: call.filter(), on: call.operations, as: call.caller)
            : call.operations.current(
                inProject: project, shared: call.shared, offset: offset, limit: limit + 1, filter: call.filter(),
                call.caller
            ).value
        let hits = found.prefix(limit).map { RecallHit(memory: $0, score: 0) }
        let lines = try MemoryLines(hits, project: project, budgetTokens: budget(of: call), call).lines
        if lines.isEmpty { return .string(nothingListed) }
        let more = isStart ? "There are more; call recall or list." : "More with offset \(offset + lines.count)."
        return joined(lines, lines.count < found.count ? more : nil)
    }

    private static let get = Tool("get", .reads, "Read the whole text of one memory.", [idArgument]) { call in
        let id = try call.requiredName("id")
        guard let memory = try await call.find(id)?.memory else { throw CallFailure.memoryNotFound }
        var heading = MemoryLines.heading(memory, project: nil, utcOffsetMinutes: call.utcOffsetMinutes)
        if let expiry = memory.expiresAt { heading += ", expires \(call.localDate(of: expiry))" }
        let current = try await call.operations.successor(of: memory, call.caller.afterBarrier)
        if let mark = ShownMemory.mark(supersededBy: current.map(MemoryLines.shortID)) { heading += ", " + mark }
        return joined([heading], ShownMemory(memory).text(memory.content))
    }

    private static let correct = Tool(
        "correct", .adds, "Replace a wrong or outdated memory. Recall then returns the new text; the old one is kept.",
        [idArgument, .text("text", "The complete new statement.").required]
    ) { call in
        try await replace(call.requiredName("id"), call)
    }

    /// - Parameter namespace: Where the new text must go, so that one project's fact does not become a global one.
    private static func replace(
        _ id: String, in namespace: String? = nil, pins: Bool = false, _ call: ToolCall
    ) async throws -> JSONValue {
        var correction = CorrectionInput(content: MemoryOperations.withoutBlankEnds(try call.requiredText("text")))
        correction.tier = .long
        correction.source = "claude"
        if pins { correction.priority = RememberCommand.pinnedPriority }
        if let old = try await call.operations.liveTarget(id, call.caller).subject {
            if let own = call.project, sharedParent(of: own) == old.namespace, namespace != old.namespace {
                throw CallFailure(
                    "\(id) is shared with another project, which would see the new text; remember the new fact "
                        + "without replacing it, or ask the user to run: "
                        + ["mneme", "project", "move"].shellCommand(with: [old.namespace, own, id])
                )
            }
            if let namespace, namespace != old.namespace {
                throw CallFailure(
                    "\(id) is in \(old.namespace), not in \(namespace); to replace it there, give that namespace")
            }
            if let current = try await successor(of: old, call), current.content == correction.content,
                current.expiresAt == nil, current.priority >= correction.priority ?? 0
            {
                return .string("Already corrected as \(MemoryLines.shortID(current.id)) in \(current.namespace).")
            }
            if old.isImportedTextLost(byCorrection: correction.content) {
                throw CallFailure(
                    "this would drop most of an imported text; get \(id) and send all of it with your change, "
                        + "or remember the new fact without replacing it")
            }
        }
        switch try await call.operations.correct(id: id, correction, call.caller).value {
        case .waitsForApproval(let id, _): return waiting(for: id)
        case .done(let done):
            let answer = "Corrected as \(MemoryLines.shortID(done.memory.id)) in \(done.memory.namespace)."
            let advice = "These resemble the old text and are still current. If one is outdated too, correct it alike."
            return joined(
                [answer] + lines(advice, done.copies, in: done.memory.namespace, call),
                done.warning.map { "Warning: " + $0 })
        }
    }

    private static func successor(of memory: Memory, _ call: ToolCall) async throws -> Memory? {
        guard let id = try await call.operations.successor(of: memory, call.caller.afterBarrier) else { return nil }
        return try await call.find(id)?.memory
    }

    /// Returns `shop` for the project `shop/@acme.5d01c7`. It holds what two projects wrote before they were separated.
    static func sharedParent(of project: String) -> String? {
        let parts = project.split(separator: "/")
        return parts.count == 2 && parts[1].wholeMatch(of: /@(?:\w+\.)?[0-9a-f]{6}/) != nil ? String(parts[0]) : nil
    }

    /// Returns a heading and the lines of the memories that the caller may correct, or nothing if there are none.
    private static func lines(_ heading: String, _ memories: [Memory], in project: String, _ call: ToolCall) -> [String]
    {
        let shared = call.project.flatMap(sharedParent).flatMap { $0 == project ? nil : $0 }
        let correctable = memories.filter { $0.namespace != shared && call.personal?.mayWrite($0.namespace) != false }
        let hits = correctable.map { RecallHit(memory: $0, score: 0) }
        return hits.isEmpty
            ? [] : [heading] + MemoryLines(hits, project: project, budgetTokens: relatedBudget, call).lines
    }

    private static let forget = Tool(
        "forget", .replaces, "Remove one memory. The user can undo this.", [idArgument]
    ) { call in
        let id = try call.requiredName("id")
        let target = try await call.operations.liveTarget(id, call.caller)
        // Unlike a deletion, archiving keeps the links, so that a restored correction is a correction again.
        if case .waitsForApproval(let id, _) = try await call.operations.forget(target, call.caller).value {
            return waiting(for: id)
        }
        return joined(
            ["Forgotten. The user can undo this with: " + ["mneme", "revert"].shellCommand(with: [id])],
            target.subject.flatMap { ShownMemory($0).path }.map(NotePath.adviceAfterRemoval))
    }

    private static func namespace(of call: ToolCall) throws(CallFailure) -> String {
        let name = call.name("namespace") ?? call.project ?? "global"
        if let reason = Validation.namespace(name) { throw CallFailure(reason) }
        return name.lowercased() == "global" ? "global" : name
    }

    /// A person's own namespace holds in all their projects, so it stands in for a `global` that they may not write. The
    /// usual denial could name a team's namespace, where a model would then store a personal fact.
    private static func destination(of call: ToolCall) throws(CallFailure) -> String {
        let name = try namespace(of: call)
        guard let personal = call.personal, let own = personal.own, !personal.mayWrite(name) else { return name }
        guard name == "global" else { throw CallFailure("you may not write in \(name); your own namespace is \(own)") }
        return own
    }

    private static func count(of call: ToolCall, or fallback: Int) throws(CallFailure) -> Int {
        let limit = call.limit(fallback, max: limitMax)
        guard limit > 0 else { throw CallFailure("limit must be at least 1") }
        return limit
    }

    private static func budget(of call: ToolCall) throws(CallFailure) -> Int {
        let tokens = call.integer("budget_tokens") ?? budgetDefault
        guard tokens >= budgets.lowerBound else {
            throw CallFailure("budget_tokens must be at least \(budgets.lowerBound)")
        }
        return min(tokens, budgets.upperBound)
    }

    private static func waiting(for id: String) -> JSONValue {
        .string("Not done yet: this needs approval. The user can give it with: mneme pending approve \(id.shellWord)")
    }

    private static func joined(_ lines: [String], _ last: String?) -> JSONValue {
        .string((lines + [last].compactMap { $0 }).joined(separator: "\n"))
    }
}

extension MemoryLines {
    fileprivate init(_ hits: [RecallHit], project: String, budgetTokens: Int, _ call: ToolCall) {
        self.init(hits, project: project, budgetTokens: budgetTokens, utcOffsetMinutes: call.utcOffsetMinutes)
    }
}
