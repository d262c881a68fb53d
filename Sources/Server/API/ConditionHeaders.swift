import APICodec
import HTTPServer
import Operations

// Parsing of the headers that Mneme adds to the v0.6.3 API: idempotency keys, preconditions and consistency levels.
//
// An invalid value is an error that names the header. Ignoring it would silently drop a guarantee that the caller
// requested.
extension APIHeaders {
    /// Returns the value of a header that must not be repeated, because duplicates would make the request ambiguous.
    /// - Throws: A 400 failure that names the header.
    func single(_ name: String) throws(APIFailure) -> String? {
        let value = self[name.lowercased()]
        if value != nil, count(name) > 1 { throw .badRequest("\(name) was sent more than once") }
        return value
    }
}

enum EntityTag {
    static func text(_ version: UInt64) -> String { "\"\(version)\"" }

    /// Returns the version in an ETag, or nil unless the text is a quoted decimal number.
    static func parse(_ text: String) -> UInt64? {
        let bytes = Array(text.utf8)
        guard bytes.count >= 3, bytes.first == UInt8(ascii: "\""), bytes.last == UInt8(ascii: "\"") else { return nil }
        let digits = bytes.dropFirst().dropLast()
        guard digits.allSatisfy({ $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }) else { return nil }
        return UInt64(String(decoding: digits, as: UTF8.self))
    }
}

/// The precondition in an `If-Match` header.
enum VersionCondition: Hashable {
    case none
    /// `If-Match: *`, which matches any existing version.
    case exists
    case exactly(UInt64)

    var expectedVersion: UInt64? {
        switch self {
        case .none, .exists: nil
        case .exactly(let version): version
        }
    }

    /// Parses `If-Match`. Throws a 400 failure if the value is invalid.
    static func ifMatch(_ headers: APIHeaders) throws(APIFailure) -> VersionCondition {
        guard let value = try headers.single("If-Match") else { return .none }
        if value == "*" { return .exists }
        guard let version = EntityTag.parse(value), version > 0 else {
            throw .badRequest("If-Match must be * or one quoted version such as \"42\"")
        }
        return .exactly(version)
    }
}

extension APIHeaders {
    /// Parses `If-Match` and `If-None-Match: *` of a write that creates or replaces. Returns nil without either.
    func existenceCondition() throws(APIFailure) -> TitleCondition? {
        if let value = try single("If-None-Match") {
            guard value == "*", self["if-match"] == nil else {
                throw .badRequest("If-None-Match must be *, and cannot be combined with If-Match")
            }
            return .absent
        }
        switch try VersionCondition.ifMatch(self) {
        case .none: return nil
        case .exists: return .exists
        case .exactly(let version): return .version(version)
        }
    }
}

enum IdempotencyHeader {
    static let keyBytesMax = 128

    /// Parses `Idempotency-Key` and pairs it with a digest of the request. Throws a 400 failure if the key is invalid.
    static func read(_ request: APIRequest) throws(APIFailure) -> Idempotency? {
        guard let key = try request.headers.single("Idempotency-Key") else { return nil }
        guard (1...keyBytesMax).contains(key.utf8.count), key.utf8.allSatisfy(ASCII.isVisible) else {
            throw .badRequest("Idempotency-Key must be 1 to \(keyBytesMax) visible ASCII characters")
        }
        return Idempotency(key: key, requestDigest: SHA256Digest.of(identityBytes(request)))
    }

    /// Returns the bytes that identify a request: its method, path, query and body. Length prefixes keep the parts
    /// unambiguous.
    private static func identityBytes(_ request: APIRequest) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(request.body.count + request.path.utf8.count + 64)
        for part in [request.method, request.path, request.rawQuery ?? ""] {
            withUnsafeBytes(of: UInt64(part.utf8.count).littleEndian) { bytes.append(contentsOf: $0) }
            bytes.append(contentsOf: part.utf8)
        }
        bytes.append(contentsOf: request.body)
        return bytes
    }
}

enum LeaseHeader {
    /// Parses `If-Lease`, whose names may be percent-encoded.
    /// - Throws: A 400 failure if the value is invalid, or if the route could not check it.
    static func read(_ request: APIRequest, for route: Route) throws -> [LeaseCondition] {
        guard let value = try request.headers.single("If-Lease") else { return [] }
        guard route.honorsLease else {
            throw APIFailure.badRequest("\(route.label) cannot be guarded by a lease; send it without If-Lease")
        }
        return try LeaseCondition.list(
            parsing: PercentEncoding.decoded(Array(value.utf8)[...]) ?? value, from: "If-Lease")
    }
}

enum ConsistencyHeader {
    /// The largest staleness bound, one day. A caller that tolerates more can omit the bound.
    static let stalenessMillisecondsMax: UInt64 = 86_400_000

    /// Parses `X-Consistency` and `X-Max-Staleness-Ms`. The default is linearizable.
    /// - Throws: A 400 failure that names the invalid header.
    static func read(_ request: APIRequest) throws(APIFailure) -> Consistency {
        let bound = try staleness(request.headers)
        let value = try request.headers.single("X-Consistency") ?? "linearizable"
        guard bound == nil || value == "stale" else {
            throw .badRequest("X-Max-Staleness-Ms requires X-Consistency: stale; the other levels are never stale")
        }
        switch value {
        case "linearizable": return .linearizable
        case "lease": return .lease
        case "stale": return .stale(ageMillisecondsMax: bound)
        default:
            throw .badRequest(
                "X-Consistency must be linearizable, lease or stale (got '\(Validation.shortened(value))')")
        }
    }

    private static func staleness(_ headers: APIHeaders) throws(APIFailure) -> UInt64? {
        guard let value = try headers.single("X-Max-Staleness-Ms") else { return nil }
        let isNumber = value.utf8.allSatisfy { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        guard isNumber, let bound = UInt64(value), bound <= stalenessMillisecondsMax else {
            throw .badRequest(
                "X-Max-Staleness-Ms must be a number of milliseconds from 0 to \(stalenessMillisecondsMax) "
                    + "(got '\(Validation.shortened(value))')")
        }
        return bound
    }
}

/// The `X-Max-Wait-Ms` header. A client with a short timeout sends it, to get a 503 with the reason before it gives up.
enum WaitHeader {
    /// - Throws: A 400 failure if the value is not a positive number.
    static func read(_ request: APIRequest) throws(APIFailure) -> Int? {
        guard let value = try request.headers.single("X-Max-Wait-Ms") else { return nil }
        guard let milliseconds = Int(value), milliseconds > 0 else {
            throw .badRequest("X-Max-Wait-Ms must be a whole number above 0 (got '\(Validation.shortened(value))')")
        }
        return milliseconds
    }
}

/// The `X-Mneme-Rules` header, with which a request to `/api/v1` gets the rules of `/api/v2` and not those of v0.6.3.
enum RulesHeader {
    /// - Throws: A 400 failure for any value but `v2`.
    static func asksForV2(_ request: APIRequest) throws(APIFailure) -> Bool {
        guard let value = try request.headers.single("X-Mneme-Rules") else { return false }
        guard value == "v2" else {
            throw .badRequest("X-Mneme-Rules must be v2 (got '\(Validation.shortened(value))')")
        }
        return true
    }
}
