import Client
import ClusterTools
import JSON

/// What an operator does with a node whose disk was damaged.
///
/// It waits for a node that copes by itself, and runs `mneme recover` for one that gives up. A running node is never
/// rebuilt.
extension MnemeDatabase {
    private static let repairLimit = Duration.seconds(40)

    /// Waits until the node has caught up, or rebuilds it when it gives up.
    /// - Returns: whether it gave up.
    func repair(_ place: Int) async throws(HarnessError) -> Bool {
        let deadline = ContinuousClock.now + Self.repairLimit
        var refused = false
        while true {
            if !nodes[place].isRunning {
                refused = true
                do throws(HarnessError) { try await rebuild(place) } catch {
                    // Whoever led may have been this node: until another does, nobody can take in a new one.
                    guard ContinuousClock.now < deadline, await pause(.milliseconds(300)) else {
                        throw HarnessError("\(error)", isFinding: true)
                    }
                    continue
                }
                try await start(place)
                nodes[place].expectItsEnd()
            }
            let found = await standings()
            let leading = found.compactMap(\.self).filter(\.isLeader).max { $0.term < $1.term }
            if let own = found[place], let leading, own.applied + 50 >= leading.committed {
                // Damage shows when it is read: once through everything, before it counts as well.
                let all = ClientRequest(method: "GET", target: "/cluster/v1/digests?tables=true")
                if await json(all, place, within: .seconds(20)) != nil { return refused }
            }
            guard ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                throw HarnessError(
                    "\(name(of: place)) did not recover from damage within \(Self.repairLimit)", isFinding: true)
            }
        }
    }

    /// `mneme recover`: the cluster takes in a new node in place of this one.
    func rebuild(_ place: Int) async throws(HarnessError) {
        let others = nodes.indices.filter { $0 != place && nodes[$0].isRunning }.map { endpoint(of: $0).url }
        let id = await nodeIDs()[peerAddress(of: place)]
        var words = [
            options.executable, "recover", "--from-peers", others.joined(separator: ","), "--data-dir",
            dataDirectory(of: place), "--advertise", peerAddress(of: place),
        ]
        if let id { words += ["--replaces", "\(id)"] }
        if let place = options.serveArguments.firstIndex(of: "--segment-bytes") {
            words += options.serveArguments[place...place + 1]
        }
        _ = try await SystemCommand.run(words, environment: tls?.environment ?? [:])
        becameAnother(place)
    }

    /// Ids of the members by their address.
    private func nodeIDs() async -> [String: UInt64] {
        guard let leader = await leader(),
            let rows = await json(.init(method: "GET", target: "/cluster/v1/members"), leader)?["members"]?.arrayValue
        else { return [:] }
        return Dictionary(
            rows.map { ($0["address"]?.stringValue ?? "", UInt64($0["id"]?.integerValue ?? 0)) },
            uniquingKeysWith: { first, _ in first })
    }
}
