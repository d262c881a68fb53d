import ClusterTools
import JSON

/// Reports a change of a fleet's settings that some shards have not confirmed.
extension JSONValue {
    func warnOfPendingShards() {
        let shards = texts("pending_shards").joined(separator: ", ")
        guard !shards.isEmpty else { return }
        Console.error("warning: not yet in force on \(shards); a shard gets the change when it reaches the root")
    }
}
