import APICodec
import JSON
import LegacySync
import MnemeHTTPClient
import MnemeStore
import Operations

/// Reads a peer's rows from `GET /sync/since` page by page, in order of `updated_at`.
///
/// ai-memory v0.6.3 can end a page in the middle of rows with the same timestamp, and a request for later rows would
/// skip the rest. The last timestamp of a full page is therefore requested again.
struct PeerPageReader {
    struct Page {
        /// The rows that passed validation.
        var rows: [Memory] = []
        /// The id of each other row, with the reason.
        var refusals: [String] = []
        /// The latest `updated_at` of all rows.
        var latest: String?
        /// The peer's store id. Only Mneme stores send it and `revivals`, the times at which removed ids came back.
        var storeID: String?
        var revivals: [PresenceTime] = []
        var versions: [EarlierVersions] = []
    }

    private static let pageDefault = 1_000
    /// Statuses which indicate that the server does not implement the route.
    private static let unsupported: Set<Int> = [404, 405, 501]

    private let client: PeerClient
    private let sender: String
    private let extraMilliseconds: Int64
    private var since: String?
    /// The id of the last row read, which breaks ties between equal timestamps. Only Mneme stores return one.
    private var afterID = ""
    /// The default page size, the size of the next request, and the largest size that may be requested at this
    /// position.
    private var defaultLimit = Self.pageDefault
    private var limit = Self.pageDefault
    private var limitMax = SyncProtocol.pageRowsMax
    private var previousQuery: String?
    /// A log message that is set if some rows could not be read.
    private(set) var warning: String?
    /// Whether the peer does not implement `GET /sync/since`.
    private(set) var isUnsupported = false

    /// - Parameters:
    ///   - since: nil reads from the beginning.
    ///   - extraMilliseconds: added to the timeout of each request.
    init(_ client: PeerClient, sender: String, since: String?, extraMilliseconds: Int64 = 0) {
        self.client = client
        self.sender = sender
        self.since = since
        self.extraMilliseconds = extraMilliseconds
    }

    /// Whether the last page was not full. This is only a hint, because a peer also ends a page early when its rows are
    /// large.
    private(set) var isLikelyAtEnd = false

    /// Returns the next page, or nil when there are no more rows. Consecutive pages may overlap.
    mutating func next() async throws(PeerFailure) -> Page? {
        while !Task.isCancelled {
            var query = "limit=\(limit)&peer=\(Self.escaped(sender))&after_id=\(Self.escaped(afterID))"
            if let since { query += "&since=\(Self.escaped(since))" }
            // Stop if the query did not advance, or a peer that ignores its parameters would be polled forever.
            guard query != previousQuery else { return nil }
            previousQuery = query
            let result: (response: HTTPResponse, page: JSONValue?)
            do throws(ExchangeError) {
                result = try await client.rows(query: query, extraMilliseconds: extraMilliseconds)
            } catch {
                guard case .bodyTooLarge = error, limit > 1 else { throw PeerFailure(description: "\(error)") }
                limit /= 2
                defaultLimit = min(defaultLimit, limit)
                limitMax = limit
                continue
            }
            guard let body = result.page else {
                let status = result.response.status
                isUnsupported = status == 200 || Self.unsupported.contains(status)
                throw PeerFailure(result.response)
            }
            return read(body)
        }
        throw PeerFailure(description: "this node is no longer the leader")
    }

    private mutating func read(_ body: JSONValue) -> Page? {
        let elements = body["memories"]?.arrayValue ?? []
        // Keep the peer's timestamp strings and sort them bytewise, as the peer does. A reformatted timestamp would
        // return the same rows again.
        let times = elements.compactMap { $0["updated_at"]?.stringValue }
            .sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        guard let last = times.last else { return nil }
        advance(times, last: last, afterID: body["after_id"]?.stringValue)
        var page = Page(latest: last, storeID: body["store_id"]?.stringValue)
        // Ignore malformed data from the peer, so that it does not block the valid rows.
        page.revivals = (try? BodyFields(body).presenceTimes("revival_times")) ?? []
        // Without these times, an edit is only replaced.
        page.versions = (try? BodyFields(body).earlierVersions()) ?? []
        for element in elements {
            // Skip a malformed row for the same reason.
            let memory = try? MemoryFields.memory(BodyFields(element))
            let problem = memory.map { Validation.importedMemory($0, allowsAnySource: true) } ?? "it is malformed"
            if let problem {
                page.refusals.append("\((element["id"] ?? .null).text.prefix(80)): \(problem)")
            } else if let memory {
                page.rows.append(memory)
            }
        }
        return page
    }

    private mutating func advance(_ times: [String], last: String, afterID next: String?) {
        isLikelyAtEnd = times.count < limit
        if let next {
            since = last
            afterID = next
            return
        }
        if isLikelyAtEnd {
            since = last
        } else if let earlier = times.last(where: { $0.utf8.lexicographicallyPrecedes(last.utf8) }) {
            // More rows with the last timestamp may follow this page.
            since = earlier
        } else if limit < limitMax {
            limit = limitMax
            return
        } else {
            warning =
                """
                has \(limit) or more rows with the same timestamp; those beyond one page cannot be pulled and are \
                skipped
                """
            since = last
        }
        limit = defaultLimit
        limitMax = SyncProtocol.pageRowsMax
    }

    /// Percent-encodes a query value. Timestamps contain `+`, which would otherwise be decoded as a space.
    static func escaped(_ text: String) -> String {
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

extension PeerContext {
    /// Returns an older peer's rows of these memories.
    /// - Parameter since: The earliest `updated_at` that is included. By default it is that of the oldest item.
    func rows(
        of items: [PushItem], since: Int64? = nil, pagesMax: Int = .max
    ) async throws(PeerFailure) -> [String: Memory] {
        let oldest = items.compactMap { $0.memory.flatMap { Timestamp.parse($0.updatedAt) } }.min()
        let ids = Set(items.map(\.id))
        var found: [String: Memory] = [:]
        var pages = 0
        try await readPages(since: since ?? oldest ?? nowNanoseconds()) { page in
            for row in page.rows where ids.contains(row.id) { found[row.id] = row }
            pages += 1
            return pages < pagesMax && found.count < ids.count
        }
        return found
    }

    /// Passes each page of the peer's rows to `body` until it returns false. If the peer has a store id, reading stops
    /// once it is identified.
    /// - Parameter since: the earliest `updated_at` that is included.
    func readPages(
        since: Int64?, _ body: (PeerPageReader.Page) async throws(PeerFailure) -> Bool
    ) async throws(PeerFailure) {
        var pages = PeerPageReader(
            client, sender: sender, since: since.map { Timestamp.text(nanoseconds: max($0, 1) - 1) })
        do throws(PeerFailure) {
            while let page = try await pages.next(), client.kind.storeID == nil, try await body(page),
                !pages.isLikelyAtEnd
            {}
        } catch {
            // A server that only implements pushes receives them without these precautions.
            if !pages.isUnsupported { throw error }
        }
    }
}
