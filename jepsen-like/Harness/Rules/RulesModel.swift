/// The rules of docs/rules.md as a program: who sees, who may, how long a memory lives, and what goes with what.
///
/// It shares no code with the product. Each request changes the model and returns the status that a node has to answer.
struct RulesModel {
    struct Asker {
        var name: String
        var position: String?
    }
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
        /// Always earlier than any end that was set before.
        case end(Life)
        case move(String)
    }
    enum Verdict: Comparable { case allow, wait, deny }

    static let scopes = ["private", "team", "unit", "org", "collective"]

    var notes: [String: Note] = [:]
    /// The value says whether the link is valid.
    var links: [Link: Bool] = [:]
    var policies: [String: Policy] = [:]
    var registered: Set<String> = []

    // MARK: Who sees

    func sees(_ who: Asker, _ note: Note) -> Bool {
        guard let position = who.position, note.scope != "collective", note.namespace != position else { return true }
        let root = position.split(separator: "/").dropLast(Self.scopes.firstIndex(of: note.scope) ?? 0)
        return note.scope != "private" && !root.isEmpty && note.namespace.split(separator: "/").starts(with: root)
    }

    /// What an id reaches. That includes what has expired, until it is collected.
    func reach(_ id: String, _ who: Asker) -> Note? {
        notes[id].flatMap { $0.place == .live && sees(who, $0) ? $0 : nil }
    }
    func listed(_ who: Asker) -> [Note] { notes.keys.compactMap { reach($0, who) }.filter { $0.life != .over } }
    func reaches(_ link: Link, _ who: Asker) -> Bool {
        reach(link.source, who) != nil && reach(link.target, who) != nil
    }

    func archived(in namespace: String, _ who: Asker) -> [Note] {
        notes.values.filter { $0.place != .live && $0.namespace == namespace && sees(who, $0) }
    }

    func namesake(_ note: Note) -> Note? {
        notes.values.first { $0.place == .live && $0.namespace == note.namespace && $0.title == note.title }
    }

    // MARK: Who may

    private func may(
        _ who: Asker, _ act: KeyPath<Policy, String>, in namespace: String, owner: String? = nil
    ) -> Verdict {
        switch policies[namespace]?[keyPath: act] {
        case "registered": registered.contains(who.name) ? .allow : .deny
        case "owner": who.name == owner ? .allow : .deny
        case "approve": .wait
        default: .allow
        }
    }

    private func mayDelete(_ who: Asker, _ note: Note) -> Verdict {
        may(who, \.delete, in: note.namespace, owner: note.author)
    }
    private func keeps(_ who: Asker, _ namespace: String) -> Bool { policies[namespace]?.steward == who.name }
    func mayBringIn(_ who: Asker, to namespace: String) -> Bool {
        keeps(who, namespace) || may(who, \.write, in: namespace) == .allow
    }

    /// nil: there is no such memory.
    func verdict(on action: Action, _ who: Asker) -> Verdict? {
        switch action {
        case .delete(let id): return reach(id, who).map { mayDelete(who, $0) }
        case .promote(let id): return reach(id, who).map { may(who, \.promote, in: $0.namespace, owner: $0.author) }
        case .store(let note):
            var verdicts = [may(who, \.write, in: note.namespace)]
            guard let old = namesake(note), old.life != .over else { return verdicts[0] }
            if old.author != who.name { verdicts.append(sees(who, old) ? mayDelete(who, old) : .deny) }
            if note.isLong, !old.isLong { verdicts.append(may(who, \.promote, in: old.namespace, owner: old.author)) }
            if case .set = note.life, note.isLong || old.life != .never { verdicts.append(mayDelete(who, old)) }
            return verdicts.max()
        }
    }

    /// - Parameter policy: nil clears it.
    mutating func setPolicy(_ policy: Policy?, of namespace: String, _ who: Asker) -> Int {
        let acts: [KeyPath<Policy, String>] = [\.write, \.promote, \.delete]
        guard keeps(who, namespace) || acts.allSatisfy({ may(who, $0, in: namespace) == .allow }) else { return 403 }
        let steward = policies[namespace]?.steward ?? who.name
        policies[namespace] = policy
        policies[namespace]?.steward = steward
        return policy == nil ? 200 : 201
    }

    // MARK: How long, and what goes with what

    /// - Parameter id: the one that the node gave, should the memory be new.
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
                (new.id, new.author, new.isLong) = (old.id, old.author, old.isLong || new.isLong)
            }
            notes[new.id] = new
        }
    }

    mutating func update(_ id: String, _ change: Change, _ who: Asker) -> Int {
        guard let old = reach(id, who) else { return 404 }
        var new = old
        var verdicts = [may(who, \.write, in: old.namespace, owner: old.author)]
        if old.author != who.name { verdicts.append(mayDelete(who, old)) }
        switch change {
        case .content(let text): (new.content, new.writer) = (text, old.author == who.name ? nil : who.name)
        case .long where !old.isLong:
            verdicts.append(may(who, \.promote, in: old.namespace, owner: old.author))
            (new.isLong, new.life) = (true, .never)
        case .end(let life):
            if old.life != .over { verdicts.append(mayDelete(who, old)) }
            new.life = life
        case .move(let target) where target != old.namespace:
            verdicts += [keeps(who, old.namespace) ? .allow : mayDelete(who, old), may(who, \.write, in: target)]
            new.namespace = target
        case .long, .move: break
        }
        guard verdicts.max() == .allow else { return 403 }
        guard new.namespace == old.namespace || freeTitle(of: new) else { return 409 }
        notes[id] = new
        return 200
    }

    /// Forgetting is archiving too. One memory that the caller may not delete stops all of it.
    mutating func archive(_ chosen: [Note], isDryRun: Bool, _ who: Asker) -> Int {
        guard chosen.allSatisfy({ mayDelete(who, $0) == .allow }) else { return 403 }
        for note in chosen where !isDryRun { notes[note.id]?.place = .archived }
        return 200
    }

    mutating func restore(_ id: String, _ who: Asker) -> Int {
        guard var note = notes[id], note.place != .live, sees(who, note) else { return 404 }
        guard mayBringIn(who, to: note.namespace) else { return 403 }
        guard freeTitle(of: note) else { return 409 }
        (note.place, note.isLong, note.life) = (.live, true, .never)
        notes[id] = note
        return 200
    }

    mutating func purge(_ namespace: String, isDryRun: Bool, _ who: Asker) -> Int {
        let chosen = archived(in: namespace, who)
        guard keeps(who, namespace) || chosen.allSatisfy({ mayDelete(who, $0) == .allow }) else { return 403 }
        for note in chosen where !isDryRun { erase(note.id) }
        return 200
    }

    mutating func consolidate(_ ids: [String], into summary: Note, _ who: Asker) -> Int {
        let sources = ids.compactMap { reach($0, who) }
        guard sources.count == ids.count else { return 404 }
        guard may(who, \.write, in: summary.namespace) == .allow, archive(sources, isDryRun: true, who) == 200 else {
            return 403
        }
        guard !ids.contains(namesake(summary)?.id ?? ""), freeTitle(of: summary) else { return 409 }
        _ = archive(sources, isDryRun: false, who)
        var new = summary
        (new.isLong, new.life, new.tags) = (true, .never, Set(sources.flatMap(\.tags)))
        new.scope = Self.scopes.first(where: sources.map(\.scope).contains) ?? "private"
        notes[new.id] = new
        return 201
    }

    /// What has expired holds no title.
    private mutating func freeTitle(of note: Note) -> Bool {
        guard let holder = namesake(note) else { return true }
        if holder.life == .over { notes[holder.id]?.place = .collected }
        return holder.life == .over
    }

    /// Links go only when one of their memories is gone for good.
    private mutating func erase(_ id: String) {
        notes[id] = nil
        links = links.filter { $0.key.source != id && $0.key.target != id }
    }
}
