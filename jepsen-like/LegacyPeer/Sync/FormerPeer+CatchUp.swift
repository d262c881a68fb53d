import JSON

/// Asks peers for memories that never arrived.
///
/// This is the only repair that v0.6.3 has. It fetches one page per pass and repairs nothing but memories.
extension FormerPeer {
    func catchUpForever() async {
        do {
            try await Task.sleep(for: options.catchupDelay)
            while !Task.isCancelled {
                await catchUp()
                try await Task.sleep(for: options.catchupInterval)
            }
        } catch {
            // The node has stopped.
        }
    }

    /// One pass over all peers, one after another. The loop does the same; tests may call it when they need it.
    public func catchUp() async {
        for (index, peer) in quorumPeers.enumerated() {
            // Progress belongs to the place in the list, whoever stands there.
            let label = "peer-\(index)"
            let watermark = store { $0.lastSeen(agent: senderID, peer: label) }
            guard let page = await page(of: peer, since: watermark) else { continue }
            store { store in
                var latest = ""
                for row in page {
                    // Rows that cannot be read or break a rule do not move the watermark either.
                    guard let memory = FormerPeer.validMemory(row) else { continue }
                    if memory.updatedAt.isBytewise(above: latest) { latest = memory.updatedAt }
                    // A row that the table refuses, such as a renamed one, is passed over for good.
                    try? store.merge(memory)
                    store.commit()
                }
                if !latest.isEmpty { store.observe(agent: senderID, peer: label, latest) }
            }
        }
    }

    private func page(of peer: String, since watermark: String?) async -> [JSONValue]? {
        var url = "\(peer)/api/v1/sync/since?peer=\(senderID)"
        if let watermark { url += "&since=\(PercentText.encoded(watermark))" }
        do throws(PeerCallError) {
            let reply = try await ask("GET", url)
            return (200..<300).contains(reply.status) ? reply.json["memories"]?.arrayValue : nil
        } catch {
            // The next pass asks again.
            return nil
        }
    }

    private static func validMemory(_ row: JSONValue) -> PeerMemory? {
        do {
            let memory = try PeerMemory(row, "")
            try Rules.memory(memory)
            return memory
        } catch {
            return nil
        }
    }
}
