import Client
import JSON

/// What nodes know of each other's clocks.
extension MnemeDatabase {
    /// Waits until every node that runs has compared its clock with the others': until then it goes by its own.
    /// - Returns: those that have not.
    func withoutComparedClocks(within limit: Duration) async -> [Int] {
        let deadline = ContinuousClock.now + limit
        while true {
            var missing: [Int] = []
            for place in nodes.indices where nodes[place].isRunning {
                let status = await json(ClientRequest(method: "GET", target: "/cluster/v1/status"), place)
                if status?["clock"]?["agreed_seconds_ago"]?.integerValue == nil { missing.append(place) }
            }
            guard !missing.isEmpty, ContinuousClock.now < deadline, await pause(.milliseconds(100)) else {
                return missing
            }
        }
    }
}
