import Client
import ClusterTools
import JSON

/// Repairs a node with a damaged disk, as an operator would.
///
/// The repair waits for a node that recovers by itself, and runs `mneme recover` for one that exits. A running node is
/// never rebuilt.
extension MnemeDatabase {
    private static let repairLimit = Duration.seconds(40)

    /// Waits until the node has caught up, and rebuilds it if it exits.
    /// - Returns: Whether the node exited and had to be rebuilt.
    func repair(_ nodeIndex: Int) async throws(HarnessError) -> Bool {
        let deadline = ContinuousClock.now + Self.repairLimit
        var refused = false
        while true {
            if !nodes[nodeIndex].isRunning {
                refused = true
                do throws(HarnessError) { try await rebuild(nodeIndex) } catch {
                    // This node may have been the leader. The cluster cannot add a member until it has elected another,
                    // so retry.
                    guard ContinuousClock.now < deadline, await pause(.milliseconds(300)) else {
                        throw HarnessError("\(error)", isFinding: true)
                    }
                    continue
                }
                try await start(nodeIndex)
                nodes[nodeIndex].allowExit()
            }
            let found = await statuses()
            let leading = found.compactMap(\.self).filter(\.isLeader).max { $0.term < $1.term }
            if let own = found[nodeIndex], let leading, own.applied + 50 >= leading.committed {
                // Damage is detected only when it is read, so read every table before treating the node as healthy.
                let all = ClientRequest(method: "GET", target: "/cluster/v1/digests?tables=true")
                if await json(all, nodeIndex, within: .seconds(20)) != nil { return refused }
            }
            guard ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                throw HarnessError(
                    "\(name(of: nodeIndex)) did not recover from damage within \(Self.repairLimit)", isFinding: true)
            }
        }
    }

    /// Runs `mneme recover`, which replaces this node with a new member.
    func rebuild(_ nodeIndex: Int) async throws(HarnessError) {
        let others = nodes.indices.filter { $0 != nodeIndex && nodes[$0].isRunning }.map { endpoint(of: $0).url }
        let id = await nodeIDs()[peerAddress(of: nodeIndex)]
        var command = [
            options.executable, "recover", "--from-peers", others.joined(separator: ","), "--data-dir",
            dataDirectory(of: nodeIndex), "--advertise", peerAddress(of: nodeIndex),
        ]
        if let id { command += ["--replaces", "\(id)"] }
        if let flagIndex = options.serveArguments.firstIndex(of: "--segment-bytes") {
            command += options.serveArguments[flagIndex...flagIndex + 1]
        }
        _ = try await SystemCommand.run(command, environment: tls?.environment ?? [:])
        markAsReplaced(nodeIndex)
    }

    /// Returns the member ids, keyed by address.
    private func nodeIDs() async -> [String: UInt64] {
        guard let leader = await leader(),
            let rows = await json(.init(method: "GET", target: "/cluster/v1/members"), leader)?["members"]?.arrayValue
        else { return [:] }
        return Dictionary(
            rows.map { ($0["address"]?.stringValue ?? "", UInt64($0["id"]?.integerValue ?? 0)) },
            uniquingKeysWith: { first, _ in first })
    }
}
