import COpenSSL
import NIOCore

/// The server identity that a client verifies: either a DNS name or an IP address.
///
/// A certificate lists names and addresses separately. An address is compared only with the certificate's addresses,
/// and is not sent as the server name (SNI), which must be a DNS name.
enum PeerName {
    case name(String)
    case address([UInt8])

    private static let nameBytesMax = 253

    /// - Parameter host: The host as in a URL: an IPv6 address may be in brackets, and a name may end with a dot.
    init(_ host: String) throws(TLSError) {
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        let literal = isBracketed ? String(host.dropFirst().dropLast()) : host
        if let address = Self.address(literal) {
            self = .address(address)
            return
        }
        let name = host.hasSuffix(".") ? String(host.dropLast()) : host
        // OpenSSL treats an empty name as "do not check", and stops reading at a NUL byte.
        guard !isBracketed, (1...Self.nameBytesMax).contains(name.utf8.count), !name.hasPrefix("."),
            name.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f })
        else { throw .failed("'\(host)' is not a valid host name") }
        self = .name(name)
    }

    private static func address(_ text: String) -> [UInt8]? {
        // Text that does not parse as an IP address is treated as a name.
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
            // Ignore the subject's common name, which is deprecated for host names. A wildcard must be a whole label.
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
