/// Brings items to one peer, and finds out what it made of them.
///
/// If the peer will not take an item of a push, that item is singled out so that it does not block those behind it. A
/// peer's own trouble must never be blamed on an item.
import Exchange
import JSON
import StateMachine

/// A peer that cannot be told anything right now.
struct PeerFailure: Error, CustomStringConvertible {
    var description: String
    /// What it asked for with `Retry-After`.
    var pauseSeconds: Int64?
}

struct PeerDelivery: Sendable {
    typealias Post =
        @Sendable (_ body: [UInt8], _ key: String?, _ itemsCount: Int) async throws(ExchangeError) -> HTTPResponse
    /// What a peer may need first: the memories at both ends of a link.
    typealias Related = @Sendable (PushItem) async -> [PushItem]

    private static let itemsMax = 500
    /// Each is a commit of its own at a peer.
    private static let pendingsMax = 20
    private static let bytesMax = 1_500_000
    /// However long a peer asks for: who was away is to have everything within a minute of its return.
    private static let pauseSecondsMax: Int64 = 30
    private static let lackingReason = "the peer lacks it"
    /// Said of v0.6.3 alone, whose way of refusing a new title it is.
    private static let skippedReason = "the peer skipped it"

    let sender: String
    let post: Post
    let related: Related
    let nowNanoseconds: @Sendable () -> Int64
    private let restored = RestoredTimes()

    init(
        sender: String, nowNanoseconds: @escaping @Sendable () -> Int64, post: @escaping Post,
        related: @escaping Related
    ) {
        self.sender = sender
        self.nowNanoseconds = nowNanoseconds
        self.post = post
        self.related = related
    }

    /// - Returns: what the peer refused for good.
    func deliver(_ items: [PushItem]) async throws(PeerFailure) -> [ParkedItem] {
        var parked: [ParkedItem] = []
        for list in PushList.allCases {
            var rest = items.filter { $0.list == list }[...]
            while !rest.isEmpty {
                var bytes = 0
                let push = rest.prefix(list == .pendings ? Self.pendingsMax : Self.itemsMax).prefix { item in
                    bytes += item.json.count
                    return bytes <= Self.bytesMax || bytes == item.json.count
                }
                parked += try await push.count == 1 ? alone(push[push.startIndex]) : together(Array(push))
                rest = rest.dropFirst(push.count)
            }
        }
        return parked
    }

    /// Something in it was not taken: each half by itself finds out what. To hear a thing twice does a peer no harm.
    private func together(_ items: [PushItem]) async throws(PeerFailure) -> [ParkedItem] {
        guard let reason = try await tell(items) else { return [] }
        if reason == Self.lackingReason { return try await withMemories(items) }
        let half = items.count / 2
        var parked: [ParkedItem] = []
        for part in [items[..<half], items[half...]] {
            parked += try await part.count == 1 ? alone(part[part.startIndex]) : together(Array(part))
        }
        return parked
    }

    private func alone(_ item: PushItem) async throws(PeerFailure) -> [ParkedItem] {
        guard let reason = try await tell([item]) else { return [] }
        if reason == Self.lackingReason { return try await withMemories([item]) }
        // A row that is too large, say, must not cost the peer the one it has; and nodes of this program take new titles.
        if item.list == .memories, item.isRenamed, reason == Self.skippedReason {
            // The only way to a new title that v0.6.3 understands. Links go with the old row, so they come again.
            var deletion = item
            deletion.list = .deletions
            deletion.json = JSONValue.string(item.id).encoded()
            _ = try await tell([deletion])
            if try await tell([item]) == nil {
                var links = await related(item)[...]
                while !links.isEmpty {
                    _ = try await tell(Array(links.prefix(Self.itemsMax)))
                    links = links.dropFirst(Self.itemsMax)
                }
                return []
            }
        } else if item.list == .links || item.list == .standards {
            for memory in await related(item) { _ = try await tell([memory]) }
            if try await tell([item]) == nil { return [] }
        }
        return [ParkedItem(change: item.change, kind: item.kind.name, id: item.id, reason: reason)]
    }

    /// For a peer that never heard of what is archived now while that was live. What it has in its archive already it gets
    /// once more, which does no harm.
    private func withMemories(_ archives: [PushItem]) async throws(PeerFailure) -> [ParkedItem] {
        var memories: [PushItem] = []
        for item in archives { memories += await related(item) }
        _ = try await deliver(memories)
        _ = try await tell(archives)
        return []
    }

    /// - Returns: why something of it was not taken; nil when all of it was.
    private func tell(_ items: [PushItem]) async throws(PeerFailure) -> String? {
        // Another node may be telling the peer by now, and newer things.
        guard !Task.isCancelled else { throw PeerFailure(description: "this node is no longer the one to tell it") }
        let items = items.map { restored.renewed($0, nowNanoseconds: nowNanoseconds()) }
        let answer: HTTPResponse
        do throws(ExchangeError) {
            answer = try await post(body(items), items.count == 1 ? items[0].id : nil, items.count)
        } catch {
            throw PeerFailure(description: "\(error)")
        }
        let text = String(answer.bodyText.prefix(300))
        switch answer.status {
        case 200..<300:
            // A page of some other server would count as an acknowledgement for ever.
            guard let report = Self.report(answer) else {
                throw PeerFailure(description: "answered \(answer.status), but not as a store does: \(text.prefix(80))")
            }
            let list = items.first?.list
            // Nodes of this program leave such a row its time.
            let isOurs = answer.header("x-mneme-applied-index") != nil
            if list == .restores, !isOurs { restored.note(items.map(\.id), nowNanoseconds: nowNanoseconds()) }
            if report["skipped"]?.integerValue ?? 0 > 0 { return isOurs ? "the node skipped it" : Self.skippedReason }
            return list == .archives && report["noop"]?.integerValue ?? 0 > 0 ? Self.lackingReason : nil
        case 400 where text.contains("sender_agent_id") || text.contains("x-agent-id"):
            throw PeerFailure(description: "answered 400: \(text)")
        case 400, 409, 413, 422: return "\(ParkedItem.rejection)\(answer.status): \(text)"
        default:
            // Something on the way may not let one text through. Who refuses also an empty push refuses this store.
            let isOfItem = (401..<500).contains(answer.status) && !Self.passing.contains(answer.status)
            if isOfItem, !items.isEmpty, try await takesAnything() {
                return "\(ParkedItem.rejection)\(answer.status): \(text)"
            }
            throw PeerFailure(
                description: "answered \(answer.status)\(text.isEmpty ? "" : ": \(text)")",
                pauseSeconds: answer.header("retry-after").flatMap { Int64($0) }.map {
                    min(max(0, $0), Self.pauseSecondsMax)
                })
        }
    }

    /// Statuses that say: not now.
    private static let passing: Set<Int> = [408, 425, 429]

    private func takesAnything() async throws(PeerFailure) -> Bool {
        do throws(ExchangeError) {
            return Self.report(try await post(body([]), nil, 0)) != nil
        } catch {
            throw PeerFailure(description: "\(error)")
        }
    }

    /// nil: not the answer of a store.
    private static func report(_ answer: HTTPResponse) -> JSONValue? {
        guard (200..<300).contains(answer.status) else { return nil }
        do throws(JSONError) {
            let report = try JSONValue.parse(answer.bodyBytes)
            return report["applied"]?.integerValue == nil ? nil : report
        } catch {
            return nil
        }
    }

    private func body(_ items: [PushItem]) -> [UInt8] {
        var writer = JSONWriter(capacity: 256 + items.reduce(0) { $0 + $1.json.count + 1 })
        writer.beginObject()
        writer.key("dry_run")
        writer.bool(false)
        // v0.6.3 wants the list of memories in every push, also an empty one.
        let list = items.first?.list ?? .memories
        for name in list == .memories ? [list.rawValue] : [PushList.memories.rawValue, list.rawValue] {
            writer.key(text: name)
            writer.beginArray()
            if name == list.rawValue { for item in items { writer.raw(item.json) } }
            writer.endArray()
        }
        writer.key("sender_agent_id")
        writer.string(sender)
        writer.endObject()
        return writer.bytes
    }
}
