import APICodec
import HTTPServer
import Operations

/// Where a request has its key and its certificate.
extension Proofs {
    /// As in v0.6.3, a wrong header does not spoil a right key in the query, and a plus there is no blank.
    init(_ request: APIRequest) {
        self.init()
        (fingerprint, subject) = (request.source.certificate?.fingerprint, request.source.certificate?.subject)
        add(request.headers["x-api-key"])
        if let value = request.headers["authorization"], ASCII.equalIgnoringCase(String(value.prefix(7)), "bearer ") {
            add(String(value.dropFirst(7)))
        }
        guard let query = request.rawQuery, query.utf8.contains(UInt8(ascii: "_")) else { return }
        let name = "api_key=".utf8
        guard let pair = Array(query.utf8).split(separator: UInt8(ascii: "&")).first(where: { $0.starts(with: name) })
        else { return }
        add(PercentEncoding.decoded(pair.dropFirst(name.count)))
    }

    /// A key that was pasted, or read from a file, often has a blank or a line break around it.
    private mutating func add(_ secret: String?) {
        guard let secret, let first = secret.utf8.first, let last = secret.utf8.last else { return }
        // Every request with a key comes by here, and asking Unicode what is a blank costs as much as hashing the key.
        let visible: ClosedRange<UInt8> = 0x21...0x7E
        let trimmed = visible.contains(first) && visible.contains(last) ? secret : WrittenText.trimmed(secret)
        if !trimmed.isEmpty { secrets.append(trimmed) }
    }
}

extension APIRequest {
    /// A proxy or a browser on the node's machine has its address, but speaks for somebody else.
    var isRelayed: Bool {
        ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-real-ip", "via", "origin"].contains {
            headers[$0] != nil
        }
    }
}
