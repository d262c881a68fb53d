// What clients are promised while operators act, and the way out of whatever state their actions have left.

import JSON
import Operations

extension OperatorRun {
    @discardableResult
    func store(in namespace: String, through cluster: Cluster) async -> Bool {
        let note = Note(namespace: namespace, title: "n\(report.requests)")
        let body: JSONValue = ["title": .string(note.title), "namespace": .string(namespace), "content": "x"]
        guard await send("POST", "/api/v1/memories", body, through: cluster).status == 201 else { return false }
        guard let former = running.first(where: { members[$0.name] !== $0 && $0.notes.contains(note) }) else {
            owed.insert(note)
            return true
        }
        if former.isDismissed {
            violate(.membership, "\(former.store.name) was replaced, and has acknowledged a write")
        }
        return true
    }

    /// Whether a cluster has the address of a shard whose newer settings list its successor.
    func canKnowOfReplacement(_ cluster: Cluster) -> Bool {
        guard let own = cluster.fleet, let successor = members[cluster.name], successor !== cluster else {
            return false
        }
        return present.contains { other in
            guard other.state == .running, let fleet = other.fleet else { return false }
            return own.shard(named: other.name)?.addresses == [other.address]
                && fleet.ownShard?.identity == other.store.identity && fleet.settingsVersion > own.settingsVersion
                && fleet.shard(named: cluster.name)?.identity == successor.store.identity
        }
    }

    /// Returns the notes of a cluster for which neither its backup nor the other party of its move can stand in.
    func notesLost(with lost: Cluster, replacedBy restored: Cluster) -> Set<Note> {
        var notes = lost.notes
        let own = lost.part?.move
        for other in present where other !== lost {
            let move = other.fleet?.move
            let isComplete =
                own.map { move?.isSame(as: $0) == true } == true
                && ((move?.phase == .sealed && own?.phase != .aborted)
                    || (move?.phase == .released && own?.phase == .sealed))
            let isCurrent = other.fleet?.map.version ?? 0 >= lost.fleet?.map.epoch(of: other.name) ?? 0
            notes.subtract(other.notes.filter { isComplete || (isCurrent && other.fleet?.owns($0.namespace) == true) })
        }
        guard restored.fleet?.epoch == lost.fleet?.epoch else { return notes }
        return notes.subtracting(restored.notes.filter { restored.fleet?.owns($0.namespace) == true })
    }

    /// Accepts that a restored root has taken a former cluster back, if neither could know of its replacement.
    func followRestoredRoot() {
        guard let root = members[Self.root]?.fleet else { return }
        for cluster in clusters where members[cluster.name] !== cluster && !cluster.isDismissed {
            guard root.shard(named: cluster.name)?.identity == cluster.store.identity,
                cluster.fleet?.shard(named: Self.root) == root.ownShard
            else { continue }
            if let lost = members[cluster.name] { owed.subtract(notesLost(with: lost, replacedBy: cluster)) }
            members[cluster.name] = cluster
            log("\(cluster.store.name) is the shard again")
        }
    }

    /// A former root still directs the shards that have not heard of its successor, and can finish a move to itself.
    private func excuseNotesMovedToFormerRoot() {
        guard let root = members[Self.root],
            present.allSatisfy({ $0 === root || $0.fleet?.shard(named: Self.root)?.identity != root.store.identity })
        else { return }
        for former in clusters where former.name == Self.root && former !== root && !former.isDismissed {
            let moved = former.notes.filter {
                former.fleet?.owns($0.namespace) == true && root.fleet?.owns($0.namespace) == false
            }
            owed.subtract(moved.subtracting(present.flatMap(\.notes)))
        }
    }

    func checkOwedNotes() {
        excuseNotesMovedToFormerRoot()
        guard let title = owed.subtracting(present.flatMap(\.notes)).map(\.title).min() else { return }
        violate(.durability, "no shard has the note \(title) any more")
    }

    /// Follows the manual: starts what is left, replaces what is lost, and saves and discards hidden rows.
    func recover() async throws {
        log("the operator repairs the fleet")
        for cluster in running where members[cluster.name] !== cluster { stop(cluster, as: .destroyed) }
        for cluster in present where cluster.state == .stopped { await start(cluster) }
        for _ in 0..<4 {
            for cluster in present where cluster.state == .destroyed { try await replace(cluster) }
            // Nothing is left of a fleet that has lost all clusters and has no backup of its root.
            guard !running.isEmpty else { return }
            await runJobs(until: nil)
            checkOwedNotes()
            if isWhole { return await checkService() }
            try await correctShards()
        }
        let states = present.map { "\(summary(of: $0)), \($0.state)" }
        violate(.recovery, "the fleet does not become whole: \(states.joined(separator: "; "))")
    }

    private var isWhole: Bool {
        guard let root = members[Self.root], let fleet = root.fleet else { return false }
        return fleet.shards.map(\.identity).sorted() == present.map(\.store.identity).sorted()
            && root.store.read { reader throws(StoreError) in try reader.runningMove() } == nil
            && present.allSatisfy {
                $0.state == .running && $0.fleet?.move == nil
                    && $0.node.operations.fleetView.shardStatus?.problem == nil
            }
    }

    /// Repeats what a restored root has forgotten, and acts on the problems that `fleet status` shows.
    private func correctShards() async throws {
        for name in FleetRun.shardNames {
            let listed = members[Self.root]?.fleet?.shard(named: name)
            guard let cluster = members[name] else {
                if listed != nil, let removed = clusters.last(where: { $0.name == name }) { try await replace(removed) }
                continue
            }
            if listed == nil, cluster.state == .destroyed {
                owed.subtract(cluster.notes)
                members[name] = nil
            }
            guard cluster.state == .running else { continue }
            let hasKeptRows = cluster.fleet?.recovery.keepsStrayRows == true
            if hasKeptRows { owed.subtract(cluster.notes.filter { cluster.fleet?.owns($0.namespace) == false }) }
            if hasKeptRows || listed?.identity != cluster.store.identity {
                await takeIn(cluster, "force", hasKeptRows, through: nil)
            }
            if hasKeptRows { await takeIn(cluster, "discard", true, through: nil) }
        }
    }

    /// Checks a fleet that reports no problem: all shards serve every note once, take writes, and can move a subtree.
    private func checkService() async {
        report.finishedMoves = Int(present[0].fleet?.map.version ?? 0)
        await checkNotes(through: present)
        let (namespace, target) = (scheduler.pick(Self.namespaces), scheduler.pick(present))
        // A restored root may first use numbers that a shard has seen, and such a move is aborted.
        for _ in 0..<8 where target.fleet?.owns(namespace) == false {
            await move(namespace, to: target.name)
            await runJobs(until: nil)
        }
        if target.fleet?.owns(namespace) == false { violate(.recovery, "\(namespace) cannot move to \(target.name)") }
        for namespace in Self.namespaces where await !store(in: namespace, through: scheduler.pick(present)) {
            violate(.recovery, "\(namespace) takes no writes")
        }
        await checkNotes(through: [target])
    }

    private func checkNotes(through asked: [Cluster]) async {
        for namespace in Self.namespaces {
            let owners = present.filter { $0.fleet?.owns(namespace) == true }.map(\.name)
            if owners.count != 1 { violate(.owner, "\(namespace) has the owners \(owners), and no problem is shown") }
        }
        for cluster in present where cluster.notes.contains(where: { cluster.fleet?.owns($0.namespace) == false }) {
            violate(.owner, "\(cluster.store.name) keeps rows of another shard, and no problem is shown")
        }
        for cluster in asked {
            let answer = await send("GET", "/api/v1/memories?limit=200", through: cluster)
            let titles = answer.memories.compactMap { $0["title"]?.stringValue }
            if answer.status != 200 || Set(titles).count < titles.count {
                violate(.coverage, "a list through \(cluster.name) gets \(answer.status) and \(titles)")
            } else if let title = Set(owed.map(\.title)).subtracting(titles).min() {
                violate(.durability, "a list through \(cluster.name) lacks the note \(title)")
            }
        }
    }
}
