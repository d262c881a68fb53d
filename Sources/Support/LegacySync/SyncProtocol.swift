import MnemeHTTPClient

/// The limits and push rules of ai-memory v0.6.3's sync protocol, shared by federation and by the sync commands.
package enum SyncProtocol {
    /// The largest page that a v0.6.3 node returns from `GET /api/v1/sync/since`.
    package static let pageRowsMax = 10_000
    /// The byte limit of one push, safely below the two megabytes that a v0.6.3 node accepts.
    private static let pushBytesMax = 1_500_000

    /// Splits items into pushes, in order. An item that exceeds the size limit gets a push of its own.
    package static func batches<Item>(of items: [Item], countMax: Int, size: (Item) -> Int) -> [[Item]] {
        var batches: [[Item]] = []
        var rest = items[...]
        while !rest.isEmpty {
            var bytes = 0
            let batch = rest.prefix(max(1, countMax)).prefix { item in
                let isFirst = bytes == 0
                bytes += size(item)
                return isFirst || bytes <= pushBytesMax
            }
            batches.append(Array(batch))
            rest = rest.dropFirst(batch.count)
        }
        return batches
    }

    /// Finds the items that a peer rejects, since its response does not name them: each half of a rejected push is
    /// pushed again, in order.
    /// - Parameter push: Sends items, and returns false if the peer rejected any. It is responsible for recording the
    ///   rejection of a single item.
    package static func bisect<Item, Failure>(
        _ items: [Item], push: ([Item]) async throws(Failure) -> Bool
    ) async throws(Failure) {
        guard try await !push(items), items.count > 1 else { return }
        try await bisect(Array(items[..<(items.count / 2)]), push: push)
        try await bisect(Array(items[(items.count / 2)...]), push: push)
    }
}

extension HTTPResponse {
    /// The start of the body, for an error message.
    package var excerpt: String { String(bodyText.prefix(300)) }

    /// Whether a push failed because of the sender's agent id, so that no item is at fault. A v0.6.3 node reports this
    /// only in the text of a 400.
    package var rejectsSender: Bool {
        status == 400 && ["sender_agent_id", "x-agent-id"].contains { excerpt.contains($0) }
    }
}
