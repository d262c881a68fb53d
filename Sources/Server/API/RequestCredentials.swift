import APICodec
import HTTPServer
import Operations

/// Extracts the API keys and the client certificate from an HTTP request. `Authenticator.authenticate` verifies
/// them.
extension PresentedCredentials {
    /// Collects keys from `X-API-Key`, `Authorization: Bearer` and the `api_key` query parameter. As in v0.6.3, a wrong
    /// header does not invalidate a correct key in the query, and `+` in that key is not decoded as a space.
    init(_ request: APIRequest) {
        self.init()
        fingerprint = request.source.certificate?.fingerprint
        subject = request.source.certificate?.subject
        isOwnUser = request.source.isOwnUser
        add(request.headers["x-api-key"])
        if let value = request.headers["authorization"], ASCII.equalIgnoringCase(String(value.prefix(7)), "bearer ") {
            add(String(value.dropFirst(7)))
        }
        guard let query = request.rawQuery, query.utf8.contains(UInt8(ascii: "_")) else { return }
        let name = "api_key=".utf8
        guard let pair = Array(query.utf8).split(separator: UInt8(ascii: "&")).first(where: { $0.starts(with: name) })
        else { return }
        let headerCount = secrets.count
        add(PercentEncoding.decoded(pair.dropFirst(name.count)))
        secretInURL = secrets.dropFirst(headerCount).first
    }

    /// Adds a key, trimming the whitespace that pasted keys and keys read from files often have.
    private mutating func add(_ secret: String?) {
        guard let secret, let first = secret.utf8.first, let last = secret.utf8.last else { return }
        // Fast path: this runs for every request with a key, and Unicode whitespace checks cost as much as hashing the
        // key.
        let visible: ClosedRange<UInt8> = 0x21...0x7E
        let trimmed = visible.contains(first) && visible.contains(last) ? secret : WrittenText.trimmed(secret)
        if !trimmed.isEmpty { secrets.append(trimmed) }
    }
}

extension APIRequest {
    /// Whether a proxy, a browser or another shard sent the request. It may then only seem to be local.
    var isRelayed: Bool {
        ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via", "origin", ShardEnvelope.header]
            .contains {
                headers[$0] != nil
            }
    }
}
