/// Memories that a peer was told to restore, and when.
///
/// v0.6.3 gives a restored row the time at which it hears of it, and passes over whatever is older: also what was
/// changed here while the news was under way, which would then be undone everywhere. So that is told with a later time.
/// The times are kept for as long as this node leads, and affect only what the peer is told.
import JSON
import StateMachine
import Synchronization

final class RestoredTimes: Sendable {
    /// Far more than are restored while one node leads.
    private static let countMax = 10_000
    private let times = Mutex<[String: Int64]>([:])

    /// The peer has acknowledged it by now, so its row is no later.
    func note(_ ids: [String], nowNanoseconds: Int64) {
        times.withLock { times in
            if times.count > Self.countMax { times = [:] }
            for id in ids { times[id] = nowNanoseconds }
        }
    }

    /// - Returns: the item as the peer will take it.
    func renewed(_ item: PushItem, nowNanoseconds: Int64) -> PushItem {
        guard item.list == .memories, let restored = times.withLock({ $0[item.id] }) else { return item }
        var object: JSONObject
        do throws(JSONError) {
            guard let known = try JSONValue.parse(item.json).objectValue else { return item }
            object = known
        } catch {
            return item
        }
        guard let updated = object["updated_at"]?.stringValue.flatMap({ Timestamp.parse($0) }), updated <= restored
        else {
            // What is changed from now on is later by itself.
            times.withLock { $0[item.id] = nil }
            return item
        }
        let time = max(nowNanoseconds, restored + 1)
        times.withLock { $0[item.id] = time }
        object["updated_at"] = .string(Timestamp.text(nanoseconds: time))
        var renewed = item
        renewed.json = JSONValue.object(object).encoded()
        return renewed
    }
}
