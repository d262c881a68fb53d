import COpenSSL
import NIOCore

/// Whom a client wants to speak to, as OpenSSL has to check it: a name or an address, never both.
///
/// A certificate lists names and addresses apart. An address is compared with the addresses only, and is not sent along
/// as the name of the wanted server, which must be a name.
enum PeerName {
    case name(String)
    case address([UInt8])

    private static let nameBytesMax = 253

    /// - Parameter host: as in a URL, so an IPv6 address may stand in brackets, and a name may end with a dot.
    init(_ host: String) throws(TLSError) {
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        let literal = isBracketed ? String(host.dropFirst().dropLast()) : host
        if let address = Self.address(literal) {
            self = .address(address)
            return
        }
        let name = host.hasSuffix(".") ? String(host.dropLast()) : host
        // OpenSSL takes an empty name for "do not check", and reads no further than a zero byte.
        guard !isBracketed, (1...Self.nameBytesMax).contains(name.utf8.count), !name.hasPrefix("."),
            name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
        else { throw .failed("'\(host)' is no host name") }
        self = .name(name)
    }

    private static func address(_ text: String) -> [UInt8]? {
        // What is no address is a name.
        switch try? SocketAddress(ipAddress: text, port: 0) {
        case .v4(let address): withUnsafeBytes(of: address.address.sin_addr) { Array($0) }
        case .v6(let address): withUnsafeBytes(of: address.address.sin6_addr) { Array($0) }
        default: nil
        }
    }

    func expect(on connection: OpaquePointer) throws(TLSError) {
        let parameters = SSL_get0_param(connection)
        let isSet: Bool
        switch self {
        case .address(let bytes): isSet = X509_VERIFY_PARAM_set1_ip(parameters, bytes, bytes.count) == 1
        case .name(let name):
            // The subject is no place for names any more, and a star stands for a whole label.
            X509_VERIFY_PARAM_set_hostflags(
                parameters,
                UInt32(X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS))
            isSet =
                X509_VERIFY_PARAM_set1_host(parameters, name, 0) == 1
                && mneme_tls_set_server_name(connection, name) == 1
        }
        guard isSet else { throw .failed(OpenSSLErrors.take()) }
    }
}
