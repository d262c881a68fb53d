/// An executable model of visibility, permissions, expiry and the relations between memories, as described in
/// docs/guide/policies.md, docs/reference/permissions.md and docs/reference/memories.md.
///
/// It shares no code with the product. Each request updates the model and returns the HTTP status that a node must
/// return.
struct RulesModel {
    struct Caller {
        var name: String
        var viewingNamespace: String?
    }
    /// When a memory expires: at its tier's default (`usual`), never, in the past (`over`) or at an explicit Unix time.
    enum Expiry: Hashable {
        case usual, never, over
        case set(Int64)
    }
    struct Memory: Hashable {
        enum State { case live, archived, collected }
        var id = ""
        var namespace, title, content, scope, author: String
        var tags: Set<String>
        var isLong: Bool
        var expiry: Expiry
        var writer: String?
        var state = State.live
    }
    struct Link: Hashable { var source, target, relation: String }
    struct Policy { var write, promote, delete, owner: String }
    enum Action {
        case store(Memory)
        case delete(String)
        case promote(String)
    }
    enum Change {
        case content(String)
        case long
        /// A new expiry, which is always earlier than any that was set before.
        case expiry(Expiry)
        case move(String)
    }
    enum Decision: Comparable { case allow, wait, deny }

    static let scopes = ["private", "team", "unit", "org", "collective"]

    var memories: [String: Memory] = [:]
    /// Maps each link to whether it is still valid.
    var links: [Link: Bool] = [:]
    var policies: [String: Policy] = [:]
    var registered: Set<String> = []

    var corrections: [Link] { links.keys.filter { $0.relation == "supersedes" } }

    /// Whether a new text would make a memory supersede its correction. The model has no chains; `make combinations` does.
    func wouldChain(rewriting id: String?) -> Bool { corrections.contains { $0.target == id } }

    // MARK: Visibility

    func canSee(_ caller: Caller, _ note: Memory) -> Bool {
        guard let position = caller.viewingNamespace, note.scope != "collective", note.namespace != position else {
            return true
        }
        let root = position.split(separator: "/").dropLast(Self.scopes.firstIndex(of: note.scope) ?? 0)
        return note.scope != "private" && !root.isEmpty && note.namespace.split(separator: "/").starts(with: root)
    }

    /// Returns the memory that the caller can access by id. This includes an expired memory until it is
    /// garbage-collected.
    func lookUp(_ id: String, _ caller: Caller) -> Memory? {
        memories[id].flatMap { $0.state == .live && canSee(caller, $0) ? $0 : nil }
    }
    func listed(_ caller: Caller) -> [Memory] {
        memories.keys.compactMap { lookUp($0, caller) }.filter { $0.expiry != .over }
    }
    func canAccess(_ link: Link, _ caller: Caller) -> Bool {
        lookUp(link.source, caller) != nil && lookUp(link.target, caller) != nil
    }

    func archived(in namespace: String, _ caller: Caller) -> [Memory] {
        memories.values.filter { $0.state != .live && $0.namespace == namespace && canSee(caller, $0) }
    }

    func withSameTitle(_ note: Memory) -> Memory? {
        memories.values.first { $0.state == .live && $0.namespace == note.namespace && $0.title == note.title }
    }

    // MARK: Permissions

    private func may(
        _ caller: Caller, _ act: KeyPath<Policy, String>, in namespace: String, owner: String? = nil
    ) -> Decision {
        switch policies[namespace]?[keyPath: act] {
        case "registered": registered.contains(caller.name) ? .allow : .deny
        case "owner": caller.name == owner ? .allow : .deny
        case "approve": .wait
        default: .allow
        }
    }

    private func mayDelete(_ caller: Caller, _ note: Memory) -> Decision {
        may(caller, \.delete, in: note.namespace, owner: note.author)
    }
    private func ownsPolicy(_ caller: Caller, _ namespace: String) -> Bool { policies[namespace]?.owner == caller.name }
    func mayImport(_ caller: Caller, to namespace: String) -> Bool {
        ownsPolicy(caller, namespace) || may(caller, \.write, in: namespace) == .allow
    }

    private func mayEdit(_ caller: Caller, _ note: Memory) -> Decision {
        let writing = may(caller, \.write, in: note.namespace, owner: note.author)
        let isReviewed = policies[note.namespace].map { $0.write == "approve" && $0.delete == "owner" } ?? false
        return note.author == caller.name || isReviewed ? writing : max(writing, mayDelete(caller, note))
    }

    /// The superseded memory counts as being in the namespace of the link's source.
    private func maySupersede(_ caller: Caller, _ id: String, from namespace: String) -> Decision {
        guard var target = memories[id] else { return .allow }
        target.namespace = namespace
        return max(may(caller, \.write, in: namespace), mayEdit(caller, target))
    }

    func mayChange(_ link: Link, isAdding: Bool, _ caller: Caller) -> Bool {
        guard link.relation == "supersedes", let namespace = memories[link.source]?.namespace,
            isAdding || namespace == memories[link.target]?.namespace
        else { return true }
        return maySupersede(caller, link.target, from: namespace) == .allow
    }

    /// Returns the policy decision for an action, or nil if the memory does not exist or is not visible.
    func decision(on action: Action, _ caller: Caller) -> Decision? {
        switch action {
        case .delete(let id): return lookUp(id, caller).map { mayDelete(caller, $0) }
        case .promote(let id):
            return lookUp(id, caller).map { may(caller, \.promote, in: $0.namespace, owner: $0.author) }
        case .store(let note):
            var decisions = [may(caller, \.write, in: note.namespace)]
            guard let old = withSameTitle(note), old.expiry != .over else { return decisions[0] }
            if old.author != caller.name { decisions.append(canSee(caller, old) ? mayDelete(caller, old) : .deny) }
            if note.isLong, !old.isLong {
                decisions.append(may(caller, \.promote, in: old.namespace, owner: old.author))
            }
            if case .set = note.expiry, note.isLong || old.expiry != .never { decisions.append(mayDelete(caller, old)) }
            return decisions.max()
        }
    }

    /// - Parameter policy: The new policy, or nil to clear it.
    mutating func setPolicy(_ policy: Policy?, of namespace: String, _ caller: Caller) -> Int {
        let acts: [KeyPath<Policy, String>] = [\.write, \.promote, \.delete]
        guard ownsPolicy(caller, namespace) || acts.allSatisfy({ may(caller, $0, in: namespace) == .allow }) else {
            return 403
        }
        let steward = policies[namespace]?.owner ?? caller.name
        policies[namespace] = policy
        policies[namespace]?.owner = steward
        return policy == nil ? 200 : 201
    }

    // MARK: Expiry and relations

    /// - Parameter id: The id that the node assigned, used if the memory is new.
    mutating func perform(_ action: Action, id: String) {
        switch action {
        case .delete(let id): erase(id)
        case .promote(let id):
            memories[id]?.isLong = true
            memories[id]?.expiry = .never
        case .store(var new):
            new.id = id
            if !freeTitle(of: new), let old = withSameTitle(new) {
                if case .set = new.expiry {
                    if old.isLong, old.expiry == .never, !new.isLong { new.expiry = .never }
                } else if old.isLong || !new.isLong {
                    new.expiry = old.expiry
                }
                new.writer = new.author == old.author ? nil : new.author
                new.id = old.id
                new.author = old.author
                new.isLong = old.isLong || new.isLong
            }
            memories[new.id] = new
        }
    }

    mutating func update(_ id: String, _ change: Change, _ caller: Caller, isApproved: Bool = false) -> Int {
        guard let old = lookUp(id, caller) else { return 404 }
        var new = old
        var decisions = [mayEdit(caller, old)]
        switch change {
        case .content(let text): (new.content, new.writer) = (text, old.author == caller.name ? nil : caller.name)
        case .long where !old.isLong:
            decisions.append(may(caller, \.promote, in: old.namespace, owner: old.author))
            new.isLong = true
            new.expiry = .never
        case .expiry(let life):
            if old.expiry != .over { decisions.append(mayDelete(caller, old)) }
            new.expiry = life
        case .move(let target) where target != old.namespace:
            decisions += [
                ownsPolicy(caller, old.namespace) ? .allow : mayDelete(caller, old), may(caller, \.write, in: target),
            ]
            for link in corrections where link.source == id && !ownsPolicy(caller, target) {
                decisions.append(maySupersede(caller, link.target, from: target))
            }
            new.namespace = target
        case .long, .move: break
        }
        guard decisions.max() != .deny else { return 403 }
        if decisions.max() == .wait, !isApproved {
            return withSameTitle(new).map { $0.id != id && $0.expiry != .over } == true ? 409 : 202
        }
        guard new.namespace == old.namespace || freeTitle(of: new) else { return 409 }
        memories[id] = new
        return 200
    }

    /// Models both archive and forget. The whole request is denied if the caller may not delete one of the memories.
    mutating func archive(_ chosen: [Memory], isDryRun: Bool, _ caller: Caller) -> Int {
        guard chosen.allSatisfy({ mayDelete(caller, $0) == .allow }) else { return 403 }
        for note in chosen where !isDryRun { memories[note.id]?.state = .archived }
        return 200
    }

    mutating func restore(_ id: String, _ caller: Caller) -> Int {
        guard var note = memories[id], note.state != .live, canSee(caller, note) else { return 404 }
        guard mayImport(caller, to: note.namespace) else { return 403 }
        if !note.isLong || note.expiry != .never, !ownsPolicy(caller, note.namespace) {
            guard may(caller, \.promote, in: note.namespace, owner: note.author) == .allow else { return 403 }
        }
        guard freeTitle(of: note) else { return 409 }
        note.state = .live
        note.isLong = true
        note.expiry = .never
        memories[id] = note
        return 200
    }

    mutating func purge(_ namespace: String, isDryRun: Bool, _ caller: Caller) -> Int {
        let chosen = archived(in: namespace, caller)
        guard ownsPolicy(caller, namespace) || chosen.allSatisfy({ mayDelete(caller, $0) == .allow }) else {
            return 403
        }
        for note in chosen where !isDryRun { erase(note.id) }
        return 200
    }

    mutating func consolidate(_ ids: [String], into summary: Memory, _ caller: Caller) -> Int {
        let sources = ids.compactMap { lookUp($0, caller) }
        guard sources.count == ids.count else { return 404 }
        guard may(caller, \.write, in: summary.namespace) == .allow, archive(sources, isDryRun: true, caller) == 200
        else {
            return 403
        }
        guard !ids.contains(withSameTitle(summary)?.id ?? ""), freeTitle(of: summary) else { return 409 }
        _ = archive(sources, isDryRun: false, caller)
        var new = summary
        new.isLong = true
        new.expiry = .never
        new.tags = Set(sources.flatMap(\.tags))
        new.scope = Self.scopes.first(where: sources.map(\.scope).contains) ?? "private"
        memories[new.id] = new
        for link in corrections where ids.contains(link.source) && !ids.contains(link.target) && links[link] == true {
            guard memories[link.source]?.namespace == memories[link.target]?.namespace else { continue }
            links[Link(source: new.id, target: link.target, relation: link.relation)] = true
        }
        return 201
    }

    /// Returns whether the title is free. An expired memory does not reserve its title, so it is collected here.
    private mutating func freeTitle(of note: Memory) -> Bool {
        guard let holder = withSameTitle(note) else { return true }
        if holder.expiry == .over { memories[holder.id]?.state = .collected }
        return holder.expiry == .over
    }

    /// Deletes a memory permanently. Links are removed only then, not when a memory is archived.
    private mutating func erase(_ id: String) {
        memories[id] = nil
        links = links.filter { $0.key.source != id && $0.key.target != id }
    }
}
