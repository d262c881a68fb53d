/// An executable model of docs/guide/policies.md: visibility, permissions, expiry and the relations between memories.
///
/// It shares no code with the product. Each request updates the model and returns the HTTP status that a node must
/// return.
struct RulesModel {
    struct Asker {
        var name: String
        var position: String?
    }
    /// When a memory expires: at its tier's default (`usual`), never, in the past (`over`) or at an explicit Unix time.
    enum Life: Hashable {
        case usual, never, over
        case set(Int64)
    }
    struct Note: Hashable {
        enum Place { case live, archived, collected }
        var id = ""
        var namespace, title, content, scope, author: String
        var tags: Set<String>
        var isLong: Bool
        var life: Life
        var writer: String?
        var place = Place.live
    }
    struct Link: Hashable { var source, target, relation: String }
    struct Policy { var write, promote, delete, steward: String }
    enum Action {
        case store(Note)
        case delete(String)
        case promote(String)
    }
    enum Change {
        case content(String)
        case long
        /// A new expiry, which is always earlier than any that was set before.
        case end(Life)
        case move(String)
    }
    enum Verdict: Comparable { case allow, wait, deny }

    static let scopes = ["private", "team", "unit", "org", "collective"]

    var notes: [String: Note] = [:]
    /// Maps each link to whether it is still valid.
    var links: [Link: Bool] = [:]
    var policies: [String: Policy] = [:]
    var registered: Set<String> = []

    // MARK: Visibility

    func sees(_ caller: Asker, _ note: Note) -> Bool {
        guard let position = caller.position, note.scope != "collective", note.namespace != position else {
            return true
        }
        let root = position.split(separator: "/").dropLast(Self.scopes.firstIndex(of: note.scope) ?? 0)
        return note.scope != "private" && !root.isEmpty && note.namespace.split(separator: "/").starts(with: root)
    }

    /// Returns the memory that the caller can access by id. This includes an expired memory until it is
    /// garbage-collected.
    func reach(_ id: String, _ caller: Asker) -> Note? {
        notes[id].flatMap { $0.place == .live && sees(caller, $0) ? $0 : nil }
    }
    func listed(_ caller: Asker) -> [Note] { notes.keys.compactMap { reach($0, caller) }.filter { $0.life != .over } }
    func reaches(_ link: Link, _ caller: Asker) -> Bool {
        reach(link.source, caller) != nil && reach(link.target, caller) != nil
    }

    func archived(in namespace: String, _ caller: Asker) -> [Note] {
        notes.values.filter { $0.place != .live && $0.namespace == namespace && sees(caller, $0) }
    }

    func namesake(_ note: Note) -> Note? {
        notes.values.first { $0.place == .live && $0.namespace == note.namespace && $0.title == note.title }
    }

    // MARK: Permissions

    private func may(
        _ caller: Asker, _ act: KeyPath<Policy, String>, in namespace: String, owner: String? = nil
    ) -> Verdict {
        switch policies[namespace]?[keyPath: act] {
        case "registered": registered.contains(caller.name) ? .allow : .deny
        case "owner": caller.name == owner ? .allow : .deny
        case "approve": .wait
        default: .allow
        }
    }

    private func mayDelete(_ caller: Asker, _ note: Note) -> Verdict {
        may(caller, \.delete, in: note.namespace, owner: note.author)
    }
    private func keeps(_ caller: Asker, _ namespace: String) -> Bool { policies[namespace]?.steward == caller.name }
    func mayBringIn(_ caller: Asker, to namespace: String) -> Bool {
        keeps(caller, namespace) || may(caller, \.write, in: namespace) == .allow
    }

    /// Returns the policy decision for an action, or nil if the memory does not exist or is not visible.
    func verdict(on action: Action, _ caller: Asker) -> Verdict? {
        switch action {
        case .delete(let id): return reach(id, caller).map { mayDelete(caller, $0) }
        case .promote(let id):
            return reach(id, caller).map { may(caller, \.promote, in: $0.namespace, owner: $0.author) }
        case .store(let note):
            var decisions = [may(caller, \.write, in: note.namespace)]
            guard let old = namesake(note), old.life != .over else { return decisions[0] }
            if old.author != caller.name { decisions.append(sees(caller, old) ? mayDelete(caller, old) : .deny) }
            if note.isLong, !old.isLong {
                decisions.append(may(caller, \.promote, in: old.namespace, owner: old.author))
            }
            if case .set = note.life, note.isLong || old.life != .never { decisions.append(mayDelete(caller, old)) }
            return decisions.max()
        }
    }

    /// - Parameter policy: The new policy, or nil to clear it.
    mutating func setPolicy(_ policy: Policy?, of namespace: String, _ caller: Asker) -> Int {
        let acts: [KeyPath<Policy, String>] = [\.write, \.promote, \.delete]
        guard keeps(caller, namespace) || acts.allSatisfy({ may(caller, $0, in: namespace) == .allow }) else {
            return 403
        }
        let steward = policies[namespace]?.steward ?? caller.name
        policies[namespace] = policy
        policies[namespace]?.steward = steward
        return policy == nil ? 200 : 201
    }

    // MARK: Expiry and relations

    /// - Parameter id: The id that the node assigned, used if the memory is new.
    mutating func perform(_ action: Action, id: String) {
        switch action {
        case .delete(let id): erase(id)
        case .promote(let id):
            notes[id]?.isLong = true
            notes[id]?.life = .never
        case .store(var new):
            new.id = id
            if !freeTitle(of: new), let old = namesake(new) {
                if case .set = new.life {
                    if old.isLong, old.life == .never, !new.isLong { new.life = .never }
                } else if old.isLong || !new.isLong {
                    new.life = old.life
                }
                new.writer = new.author == old.author ? nil : new.author
                new.id = old.id
                new.author = old.author
                new.isLong = old.isLong || new.isLong
            }
            notes[new.id] = new
        }
    }

    mutating func update(_ id: String, _ change: Change, _ caller: Asker) -> Int {
        guard let old = reach(id, caller) else { return 404 }
        var new = old
        var decisions = [may(caller, \.write, in: old.namespace, owner: old.author)]
        if old.author != caller.name { decisions.append(mayDelete(caller, old)) }
        switch change {
        case .content(let text): (new.content, new.writer) = (text, old.author == caller.name ? nil : caller.name)
        case .long where !old.isLong:
            decisions.append(may(caller, \.promote, in: old.namespace, owner: old.author))
            new.isLong = true
            new.life = .never
        case .end(let life):
            if old.life != .over { decisions.append(mayDelete(caller, old)) }
            new.life = life
        case .move(let target) where target != old.namespace:
            decisions += [
                keeps(caller, old.namespace) ? .allow : mayDelete(caller, old), may(caller, \.write, in: target),
            ]
            new.namespace = target
        case .long, .move: break
        }
        guard decisions.max() == .allow else { return 403 }
        guard new.namespace == old.namespace || freeTitle(of: new) else { return 409 }
        notes[id] = new
        return 200
    }

    /// Models both archive and forget. The whole request is denied if the caller may not delete one of the memories.
    mutating func archive(_ chosen: [Note], isDryRun: Bool, _ caller: Asker) -> Int {
        guard chosen.allSatisfy({ mayDelete(caller, $0) == .allow }) else { return 403 }
        for note in chosen where !isDryRun { notes[note.id]?.place = .archived }
        return 200
    }

    mutating func restore(_ id: String, _ caller: Asker) -> Int {
        guard var note = notes[id], note.place != .live, sees(caller, note) else { return 404 }
        guard mayBringIn(caller, to: note.namespace) else { return 403 }
        guard freeTitle(of: note) else { return 409 }
        note.place = .live
        note.isLong = true
        note.life = .never
        notes[id] = note
        return 200
    }

    mutating func purge(_ namespace: String, isDryRun: Bool, _ caller: Asker) -> Int {
        let chosen = archived(in: namespace, caller)
        guard keeps(caller, namespace) || chosen.allSatisfy({ mayDelete(caller, $0) == .allow }) else { return 403 }
        for note in chosen where !isDryRun { erase(note.id) }
        return 200
    }

    mutating func consolidate(_ ids: [String], into summary: Note, _ caller: Asker) -> Int {
        let sources = ids.compactMap { reach($0, caller) }
        guard sources.count == ids.count else { return 404 }
        guard may(caller, \.write, in: summary.namespace) == .allow, archive(sources, isDryRun: true, caller) == 200
        else {
            return 403
        }
        guard !ids.contains(namesake(summary)?.id ?? ""), freeTitle(of: summary) else { return 409 }
        _ = archive(sources, isDryRun: false, caller)
        var new = summary
        new.isLong = true
        new.life = .never
        new.tags = Set(sources.flatMap(\.tags))
        new.scope = Self.scopes.first(where: sources.map(\.scope).contains) ?? "private"
        notes[new.id] = new
        return 201
    }

    /// Returns whether the title is free. An expired memory does not reserve its title, so it is collected here.
    private mutating func freeTitle(of note: Note) -> Bool {
        guard let holder = namesake(note) else { return true }
        if holder.life == .over { notes[holder.id]?.place = .collected }
        return holder.life == .over
    }

    /// Deletes a memory permanently. Links are removed only then, not when a memory is archived.
    private mutating func erase(_ id: String) {
        notes[id] = nil
        links = links.filter { $0.key.source != id && $0.key.target != id }
    }
}
