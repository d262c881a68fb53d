import APICodec
import JSON
/// Reads a peer's rows in the order of their last change, page by page.
///
/// v0.6.3 can end a page among rows of one time, and never shows the rest to a request for later rows. So the last time
/// of a full page is requested again.
import LegacySync
import MnemeHTTPClient
import Operations
import StateMachine

struct PeerPages {
    struct Page {
        /// The rows that are valid.
        var rows: [Memory] = []
        /// The latest `updated_at` of all rows.
        var latest: String?
        /// Both are set only by Mneme stores.
        var storeID: String?
        var revivals: [PresenceTime] = []
    }

    private static let pageDefault = 1_000
    /// Statuses of a server that does not have the route.
    private static let unsupported: Set<Int> = [404, 405, 501]

    private let client: PeerClient
    private let sender: String
    private let extraMilliseconds: Int64
    private var since: String?
    /// Only Mneme stores return one.
    private var afterID = ""
    /// The default page size, that of the next request, and the largest that the peer can return from here.
    private var usual = Self.pageDefault
    private var limit = Self.pageDefault
    private var widest = SyncProtocol.pageRowsMax
    private var previousQuery: String?
    /// Why some rows could not be read.
    private(set) var warning: String?
    /// The peer has no `GET /sync/since`.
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

    /// Whether the last page was not full. A peer also ends a page early when its rows are large.
    private(set) var isLikelyAtEnd = false

    /// - Returns: nil when there are no more rows. Some rows come twice.
    mutating func next() async throws(PeerFailure) -> Page? {
        while !Task.isCancelled {
            var query = "limit=\(limit)&peer=\(Self.escaped(sender))&after_id=\(Self.escaped(afterID))"
            if let since { query += "&since=\(Self.escaped(since))" }
            // A peer that ignores the query would be sent the same one forever.
            guard query != previousQuery else { return nil }
            previousQuery = query
            let result: (response: HTTPResponse, page: JSONValue?)
            do throws(ExchangeError) {
                result = try await client.rows(query: query, extraMilliseconds: extraMilliseconds)
            } catch {
                guard case .bodyTooLarge = error, limit > 1 else { throw PeerFailure(description: "\(error)") }
                limit /= 2
                usual = min(usual, limit)
                widest = limit
                continue
            }
            guard let body = result.page else {
                let status = result.response.status
                isUnsupported = status == 200 || Self.unsupported.contains(status)
                throw PeerFailure(description: "answered \(status): \(result.response.bodyText.prefix(200))")
            }
            return read(body)
        }
        throw PeerFailure(description: "this node no longer leads")
    }

    private mutating func read(_ body: JSONValue) -> Page? {
        let elements = body["memories"]?.arrayValue ?? []
        // In the peer's spelling and order, which is that of bytes. Another spelling would find the same rows again.
        let times = elements.compactMap { $0["updated_at"]?.stringValue }
            .sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        guard let last = times.last else { return nil }
        advance(times, last: last, afterID: body["after_id"]?.stringValue)
        var page = Page(latest: last, storeID: body["store_id"]?.stringValue)
        // What cannot be read is the peer's own problem, and must not hold up the other rows.
        page.revivals = (try? BodyFields(body).presenceTimes("revival_times")) ?? []
        for element in elements {
            // The same holds for each row.
            guard let memory = try? MemoryFields.memory(BodyFields(element)) else { continue }
            if Validation.whole(memory, allowsAnySource: true) == nil { page.rows.append(memory) }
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
            // The last time may continue behind this page.
            since = earlier
        } else if limit < widest {
            limit = widest
            return
        } else {
            warning = "has \(limit) or more rows of one time; it shows no more of them"
            since = last
        }
        limit = usual
        widest = SyncProtocol.pageRowsMax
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
