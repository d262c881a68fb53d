/// Reads what a peer changed, as v0.6.3 nodes read each other: pages of rows by the time of their last change.
///
/// v0.6.3 can end a page among rows of one time, and never shows the rest to whoever asks for what is later. Also, one
/// clock that ran ahead hides all that follows. So the last time of a full page is asked for again, and the newest
/// minutes always are. Apply sees to it that a peer's row does not override a deletion here.
import Exchange
import Forms
import JSON
import Logging
import Operations
import Raft
import Service
import StateMachine

struct PeerCatchUp: Sendable {
    private static let pageMin = 1_000
    /// More a v0.6.3 node does not give.
    private static let pageMax = 10_000
    /// Rows that come into a peer late bear an earlier time.
    private static let overlapNanoseconds: Int64 = 300 * 1_000_000_000
    /// Everything is read again this often, for what came later still: imports keep their old times.
    private static let wholeNanoseconds: UInt64 = 86_400 * 1_000_000_000
    /// What one entry of the log takes in; it may hold four times as many bytes.
    private static let proposalRowsMax = 500
    private static let proposalBytesMax = 1 << 20
    /// How far it has been read is noted in steps, so that the log does not grow by every look.
    private static let noteNanoseconds: Int64 = 60 * 1_000_000_000
    private static let timeoutMilliseconds: Int64 = 30_000

    let address: String
    let options: FederationOptions
    let connection: PeerConnection
    let service: any MemoryService
    let notes: PeerNotes
    let health: PeerHealth
    let clock: any Clock
    let logger: Logger

    /// Until the task is cancelled.
    func run() async {
        guard options.catchUpSeconds > 0 else { return }
        var wholeAt = clock.monotonicNanoseconds()
        var failures = 0
        await pause(seconds: options.firstCatchUpSeconds)
        while !Task.isCancelled {
            let now = clock.monotonicNanoseconds()
            let isWhole = now - wholeAt > Self.wholeNanoseconds
            if isWhole { wholeAt = now }
            do {
                try await pass(fromBeginning: isWhole)
                failures = 0
            } catch {
                health.pullFailed(address)
                failures += 1
                // The first of a row, and then ever more rarely.
                if failures.nonzeroBitCount == 1 { logger.notice("peer \(address) cannot be read: \(error)") }
            }
            await pause(seconds: options.catchUpSeconds)
        }
    }

    private func pause(seconds: Int64) async {
        do { try await Task.sleep(for: .seconds(seconds)) } catch { return }
    }

    /// All pages there are.
    private func pass(fromBeginning: Bool) async throws {
        let address = address
        let known = try await service.read { (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }?.pulledThrough
        }
        var since = fromBeginning ? nil : known
        // The usual page, the next one, and the largest that can be had from here.
        var (usual, limit, widest) = (Self.pageMin, Self.pageMin, Self.pageMax)
        let knownThrough = known.flatMap { Timestamp.parse($0) }
        var newest = knownThrough
        // Only nodes of this program answer with one.
        var afterID = ""
        var asked: [String?] = []
        while !Task.isCancelled {
            // A peer that does not look at what it is asked would be asked the same for ever.
            guard asked != [since, afterID, "\(limit)"] else { break }
            asked = [since, afterID, "\(limit)"]
            let page: Page
            let told = try await toldThrough()
            do {
                page = try await self.page(since: since, afterID: afterID, limit: limit)
            } catch ExchangeError.bodyTooLarge where limit > 1 {
                limit /= 2
                (usual, widest) = (min(usual, limit), limit)
                continue
            }
            try await take(page.rows, told: told)
            guard let last = page.times.last else { break }
            if let instant = Timestamp.parse(last) { newest = max(newest ?? instant, instant) }
            if let next = page.afterID {
                (since, afterID) = (last, next)
            } else if page.times.count < limit {
                // The end, or a peer that ends a page early because its rows are large: only an empty page tells.
                since = last
                (limit, widest) = (usual, Self.pageMax)
            } else if let earlier = page.times.last(where: { $0.utf8.lexicographicallyPrecedes(last.utf8) }) {
                // The last time may go on behind this page.
                since = earlier
                (limit, widest) = (usual, Self.pageMax)
            } else if limit < widest {
                limit = widest
            } else {
                logger.warning("peer \(address) has \(limit) or more rows of one time; it shows no more of them")
                since = last
                (limit, widest) = (usual, Self.pageMax)
            }
        }
        guard let newest else { return }
        // A time that lies ahead of this clock is not believed.
        let through = min(newest, clock.wallNanoseconds() - Self.overlapNanoseconds)
        // While much is written it is noted in steps; what has come to rest is noted whole, or it would be read for ever.
        let step = knownThrough.map { Timestamp.difference(through, $0) }
        if let step, step == 0 || ((0..<Self.noteNanoseconds).contains(step) && through < newest) { return }
        notes.add(.init(address: address, pulledThrough: Timestamp.text(nanoseconds: through)))
    }

    private struct Page {
        /// Of all rows, whether they can be taken or not: as the peer has them and in its order, which is that of bytes.
        /// In another spelling of the same instant it would find the same rows again.
        var times: [String]
        var rows: [Memory]
        /// The last row; the next page begins behind it.
        var afterID: String?
    }

    private func page(since: String?, afterID: String, limit: Int) async throws -> Page {
        var target = "/api/v1/sync/since?limit=\(limit)&peer=\(Self.escaped(options.sender))"
        target += "&after_id=\(Self.escaped(afterID))"
        if let since { target += "&since=\(Self.escaped(since))" }
        let answer = try await connection.send("GET", target, timeoutMilliseconds: Self.timeoutMilliseconds)
        guard answer.status == 200 else {
            throw PeerFailure(description: "answered \(answer.status): \(answer.bodyText.prefix(200))")
        }
        let body = try JSONValue.parse(answer.bodyBytes)
        let elements = body["memories"]?.arrayValue ?? []
        var page = Page(times: [], rows: [], afterID: body["after_id"]?.stringValue)
        for element in elements {
            if let time = element["updated_at"]?.stringValue { page.times.append(time) }
            // One that cannot be read is the peer's own, and holds up none of the others.
            do throws(APIFailure) {
                let memory = try MemoryFields.memory(BodyFields(element))
                if Validation.whole(memory, allowsAnySource: true) == nil { page.rows.append(memory) }
            } catch {
                continue
            }
        }
        page.times.sort { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        return page
    }

    private func toldThrough() async throws -> Int64 {
        let address = address
        return try await service.read { (reader) throws(StoreError) in
            try reader.peers().first { $0.address == address }?.acked ?? 0
        }
    }

    /// Only what would change something goes into the log.
    /// - Parameter told: the last change here that the peer had heard of when it was asked. What it shows of a memory that
    ///   was archived since is no news, however late its time: v0.6.3 gives a restored row the time of hearing of it.
    private func take(_ rows: [Memory], told: Int64) async throws {
        let now = clock.wallNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        let news = try await service.read { (reader) throws(StoreError) -> [Memory] in
            let news = try reader.news(among: rows, now: at)
            guard !news.isEmpty else { return [] }
            let archived = try reader.archivedIDs(afterChange: told)
            return news.filter { !archived.contains($0.id) }
        }
        var rest = news[...]
        while !rest.isEmpty {
            var bytes = 0
            let part = rest.prefix(Self.proposalRowsMax).prefix { memory in
                let size = memory.content.utf8.count + memory.metadata.utf8.count
                defer { bytes += size }
                return bytes == 0 || bytes + size <= Self.proposalBytesMax
            }
            var command = PushCommand(sender: address, origin: address, at: at)
            command.memories = part.map { ImportedMemory($0) }
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: now, command: .push(command)), timeoutMilliseconds: 10_000)
            rest = rest.dropFirst(part.count)
        }
        health.pulled(address, rows: news.count)
    }

    /// For a query: `+` would be read as a blank, and a time has one.
    private static func escaped(_ text: String) -> String {
        var result = ""
        for byte in text.utf8 {
            let isPlain = Character(Unicode.Scalar(byte)).isLetter && byte < 0x80
            if isPlain || (0x30...0x39).contains(byte) || byte == 0x2D || byte == 0x2E {
                result.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                let digits = String(byte, radix: 16, uppercase: true)
                result += "%" + (digits.count == 1 ? "0" : "") + digits
            }
        }
        return result
    }
}
