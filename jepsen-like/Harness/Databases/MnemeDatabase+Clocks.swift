import Client
import JSON

/// Queries the state of clock synchronization between nodes.
extension MnemeDatabase {
    /// Waits until every running node has compared its clock with the other nodes' clocks. Until then a node trusts its
    /// own.
    /// - Returns: The indices of the nodes that have not done so within the limit.
    func waitForClockSync(within limit: Duration) async -> [Int] {
        let deadline = ContinuousClock.now + limit
        while true {
            var missing: [Int] = []
            for nodeIndex in nodes.indices where nodes[nodeIndex].isRunning {
                let status = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), nodeIndex)
                if status?["clock"]?["agreed_seconds_ago"]?.integerValue == nil { missing.append(nodeIndex) }
            }
            guard !missing.isEmpty, ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                return missing
            }
        }
    }
}
