import COpenSSL
import Foundation
import TestFiles
import Testing

@testable import TLS

/// Compares the expiry that a node reports with the results of real handshakes.
@Suite struct ExpiryTests {
    /// A certificate whose dates are days from now. Those with the same name have the same key.
    struct Certificate: Sendable {
        var name: String
        var issuer: String
        var days: ClosedRange<Int64>

        static func root(_ days: ClosedRange<Int64>, _ name: String = "root") -> Self {
            Self(name: name, issuer: name, days: days)
        }
        static func middle(_ days: ClosedRange<Int64>) -> Self { Self(name: "middle", issuer: "root", days: days) }
        static func cross(_ days: ClosedRange<Int64>) -> Self { Self(name: "root", issuer: "former", days: days) }
        static func leaf(_ days: ClosedRange<Int64> = -9...50, by issuer: String = "middle") -> Self {
            Self(name: "localhost", issuer: issuer, days: days)
        }
    }

    struct Chain: Sendable, CustomTestStringConvertible {
        var testDescription: String
        var sent: [Certificate]
        /// The node's CA file, or none.
        var own: [Certificate] = []
        /// The client's CA file, unless it is the node's.
        var client: [Certificate]?
        /// The day on which handshakes begin to fail.
        var end: Int64
    }

    private static let expired: ClosedRange<Int64> = -9...(-2)
    private static let long: ClosedRange<Int64> = -9...90
    private static let direct = Certificate.leaf(by: "root")

    static let chains: [Chain] = [
        Chain(testDescription: "expired CA, renewal", sent: [direct], own: [.root(expired), .root(long)], end: 50),
        Chain(testDescription: "renewal, expired CA", sent: [direct], own: [.root(long), .root(expired)], end: 50),
        Chain(testDescription: "expiring CA, renewal", sent: [direct], own: [.root(-9...5), .root(long)], end: 50),
        Chain(testDescription: "future renewal", sent: [direct], own: [.root(-9...5), .root(4...40)], end: 40),
        Chain(testDescription: "late renewal", sent: [direct], own: [.root(-9...5), .root(60...90)], end: 5),
        Chain(testDescription: "expired CA", sent: [direct], own: [.root(expired), .root(long, "other")], end: -2),
        Chain(testDescription: "expired leaf", sent: [.leaf(expired, by: "root")], own: [.root(long)], end: -2),
        Chain(testDescription: "expired intermediate", sent: [.leaf(), .middle(expired)], own: [.root(long)], end: -2),
        Chain(
            testDescription: "expired intermediate, renewal", sent: [.leaf(), .middle(expired), .middle(-9...30)],
            own: [.root(long)], end: 30),
        Chain(
            testDescription: "expired cross-signature", sent: [.leaf(), .middle(long), .cross(expired)],
            own: [.root(long)], end: 50),
        Chain(
            testDescription: "expired cross-signature that is needed", sent: [.leaf(), .middle(long), .cross(expired)],
            own: [.root(long, "former")], end: -2),
        Chain(
            testDescription: "outside: expired cross-signature", sent: [.leaf(), .middle(long), .cross(expired)],
            client: [.root(long)], end: 50),
        Chain(
            testDescription: "outside: expired cross-signature and its root",
            sent: [.leaf(), .middle(long), .cross(expired), .root(expired, "former")], own: [.root(long, "other")],
            client: [.root(long)], end: 50),
        Chain(
            testDescription: "outside: expired copy of the root", sent: [direct, .root(expired)],
            client: [.root(long)], end: 50),
        Chain(
            testDescription: "outside: expired intermediate", sent: [.leaf(), .middle(expired)],
            client: [.root(long)], end: -2),
        Chain(
            testDescription: "outside: expired leaf", sent: [.leaf(expired), .middle(long)], client: [.root(long)],
            end: -2),
    ]

    private let now = Int64(Date().timeIntervalSince1970)
    private let made: TestCertificates
    private let prefix = UUID().uuidString

    init() async throws { made = try await TestCertificates.made() }

    @Test(arguments: chains) func `a chain expires when handshakes begin to fail`(chain: Chain) async throws {
        let server = try await TLSContext.server(
            certificateFile: file(of: chain.sent), keyFile: key(of: "localhost"), allowlist: nil,
            authorityFile: chain.own.isEmpty ? nil : file(of: chain.own))
        let trusted = try await file(of: chain.client ?? chain.own)
        let end = try #require(server.firstToExpire(at: now)).notAfter
        #expect(end == time(ofDay: chain.end))
        for moment in [now, end - 1, end + 1] {
            let isAccepted = try connects(to: server, trusting: trusted, at: moment)
            #expect(isAccepted == (moment <= end))
            #expect(isAccepted == server.hasValidDates(at: moment))
        }
    }

    private func connects(to server: TLSContext, trusting file: String, at moment: Int64) throws -> Bool {
        let client = try TLSContext.client(authorityFile: file, certificateFile: nil, keyFile: nil, trustsSystem: false)
        X509_VERIFY_PARAM_set_time(SSL_CTX_get0_param(client.pointer), Int(moment))
        let pair = try Pair(server: server, client: client)
        defer { pair.end() }
        try pair.transferBytes()
        return pair.atClient.established != nil
    }

    private func time(ofDay day: Int64) -> Int64 { now + day * 86_400 }

    private func key(of name: String) async throws -> String {
        let path = made.path("\(prefix)-\(name).key")
        if access(path, F_OK) != 0 {
            try await made.openssl(["genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", path])
        }
        return path
    }

    private func file(of certificates: [Certificate]) async throws -> String {
        var text = ""
        for certificate in certificates { text += try await issue(certificate) }
        return try made.write(text, to: UUID().uuidString)
    }

    /// Returns PEM text. The commands of OpenSSL 3.0 set arbitrary dates only with the database of a CA.
    private func issue(_ wanted: Certificate) async throws -> String {
        let subjectFile = try await key(of: wanted.name)
        let issuerFile = try await key(of: wanted.issuer)
        let subjectKey = try PEMFile.privateKey(subjectFile, role: "key")
        defer { EVP_PKEY_free(subjectKey) }
        let issuerKey = try PEMFile.privateKey(issuerFile, role: "key")
        defer { EVP_PKEY_free(issuerKey) }
        let certificate = try #require(X509_new())
        defer { X509_free(certificate) }
        X509_set_version(certificate, Int(X509_VERSION_3))
        ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate), .random(in: 1 ... .max))
        X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8, wanted.name, -1, -1, 0)
        X509_NAME_add_entry_by_txt(X509_get_issuer_name(certificate), "CN", MBSTRING_UTF8, wanted.issuer, -1, -1, 0)
        ASN1_TIME_set(X509_getm_notBefore(certificate), Int(time(ofDay: wanted.days.lowerBound)))
        ASN1_TIME_set(X509_getm_notAfter(certificate), Int(time(ofDay: wanted.days.upperBound)))
        X509_set_pubkey(certificate, subjectKey)
        let added =
            wanted.name == "localhost"
            ? X509V3_EXT_nconf_nid(nil, nil, NID_subject_alt_name, "DNS:localhost")
            : X509V3_EXT_nconf_nid(nil, nil, NID_basic_constraints, "critical,CA:TRUE")
        defer { X509_EXTENSION_free(added) }
        X509_add_ext(certificate, added, -1)
        try #require(X509_sign(certificate, issuerKey, EVP_sha256()) > 0)
        let buffer = BIO_new(BIO_s_mem())
        defer { BIO_free(buffer) }
        PEM_write_bio_X509(buffer, certificate)
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(buffer))
        BIO_read(buffer, &bytes, Int32(bytes.count))
        return String(decoding: bytes, as: UTF8.self)
    }
}
