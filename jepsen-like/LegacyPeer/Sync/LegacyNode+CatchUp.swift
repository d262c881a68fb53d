import JSON

/// Catch-up: pulls missed memories from peers.
///
/// This is the only repair mechanism of v0.6.3. It fetches one page per peer and pass, and repairs only memories.
extension LegacyNode {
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

    /// Runs one catch-up pass over all peers in sequence. The loop calls this, and tests may call it directly.
    public func catchUp() async {
        for (index, peer) in quorumPeers.enumerated() {
            // Progress is stored by position in the peer list, not by the peer's identity.
            let label = "peer-\(index)"
            let watermark = store { $0.lastSeen(agent: senderID, peer: label) }
            guard let page = await page(of: peer, since: watermark) else { continue }
            store { store in
                var latest = ""
                for row in page {
                    // Malformed and invalid rows are skipped and do not advance the watermark.
                    guard let memory = LegacyNode.validMemory(row) else { continue }
                    if memory.updatedAt.isBytewise(greaterThan: latest) { latest = memory.updatedAt }
                    // A row that the store rejects, such as a renamed one, is skipped permanently.
                    try? store.merge(memory)
                    store.commit()
                }
                if !latest.isEmpty { store.observe(agent: senderID, peer: label, latest) }
            }
        }
    }

    private func page(of peer: String, since watermark: String?) async -> [JSONValue]? {
        var url = "\(peer)/api/v1/sync/since?peer=\(senderID)"
        if let watermark { url += "&since=\(PeerPercentEncoding.encoded(watermark))" }
        do throws(PeerCallError) {
            let reply = try await sendToPeer("GET", url)
            return (200..<300).contains(reply.status) ? reply.json["memories"]?.arrayValue : nil
        } catch {
            // The next pass retries.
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
