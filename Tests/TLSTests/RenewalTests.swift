import COpenSSL
import Foundation
import NIOCore
import TestFiles
import Testing

@testable import TLS

/// Tests certificates issued by a cluster's own CA: which files a node accepts at startup and on reload, and which
/// clients they admit.
@Suite struct RenewalTests {
    private static let now = Int64(Date().timeIntervalSince1970)
    private static let valid = (now - 1_000)...(now + 100_000)
    private static let past = (now - 1_000)...(now - 500)
    private static let future = (now + 5_000)...(now + 6_000)
    private static let node = CertificateAuthority.Holder.node(numbers: [1], hosts: ["localhost"])

    private let made: TestCertificates
    private let authority: CertificateAuthority
    private let foreign: CertificateAuthority

    init() async throws {
        made = try await TestCertificates.made()
        authority = try CertificateAuthority(valid: 0...Self.now + 50_000)
        foreign = try CertificateAuthority(valid: Self.valid)
    }

    private func write(_ bytes: some Sequence<UInt8>, to path: String) throws {
        try Data(bytes).write(to: URL(fileURLWithPath: path), options: .atomic)
    }

    @discardableResult
    private func save(
        _ issued: CertificateAuthority.Issued, over old: CertificateFiles? = nil
    ) throws -> CertificateFiles {
        let files = old ?? CertificateFiles(directory: made.path(UUID().uuidString))
        try FileManager.default.createDirectory(atPath: files.directory, withIntermediateDirectories: true)
        try write(authority.own().certificate, to: files.authority)
        try write(issued.certificate, to: files.certificate)
        try write(issued.key, to: files.key)
        return files
    }

    private func serve(_ files: CertificateFiles, list: String? = nil) throws -> ReloadingContext {
        try ReloadingContext(files: files.all + [list].compactMap { $0 }) { () throws(TLSError) in
            try .server(
                certificateFile: files.certificate, keyFile: files.key,
                allowlist: list.map { file throws(TLSError) in try CertificateAllowlist(file: file) },
                authorityFile: files.authority)
        }
    }

    private func connect(
        _ files: CertificateFiles, to server: ReloadingContext, _ version: Pair.Version = .tls13
    ) throws -> Pair {
        let client = try TLSContext.client(
            authorityFile: files.authority, certificateFile: files.certificate, keyFile: files.key, trustsSystem: false)
        let pair = try Pair(server: server.context, client: client, version: version)
        try pair.transferBytes()
        return pair
    }

    @Test(arguments: [("ed25519", "hash"), ("ed448", "none"), ("rsa:2048", "none")])
    func `a CA made by openssl issues certificates, also from a trusted certificate block`(
        algorithm: String, keyIdentifier: String
    ) async throws {
        let name = UUID().uuidString
        try await made.openssl([
            "req", "-config", "request.cnf", "-x509", "-newkey", algorithm, "-nodes", "-subj", "/CN=Own CA",
            "-addext", "basicConstraints=critical,CA:TRUE", "-addext", "subjectKeyIdentifier=\(keyIdentifier)",
            "-addext", "authorityKeyIdentifier=none", "-keyout", "\(name).key", "-out", "\(name).pem",
        ])
        try await made.openssl(["x509", "-in", "\(name).pem", "-trustout", "-out", "\(name).crt"])
        let own = try CertificateAuthority(certificateFile: made.path("\(name).crt"), keyFile: made.path("\(name).key"))
        let files = try save(own.issue("node", to: Self.node, valid: Self.valid))
        try write(Data(contentsOf: URL(fileURLWithPath: made.path("\(name).crt"))), to: files.authority)
        _ = try serve(files)
        #expect(try await made.openssl(["verify", "-CAfile", "\(name).pem", files.certificate]).contains(": OK"))
    }

    @Test func `a certificate that names a cluster is also valid in those restored from it`() throws {
        var info = try CertificateAuthority(valid: Self.valid).info
        info.uris = ["urn:mneme:node:2:prod"]
        #expect(info.nodes(in: "prod") == [2] && info.nodes(in: "prod.0123456789abcdef") == [2])
        for other in ["prod.eu", "prod2", "test.0123456789abcdef"] { #expect(info.nodes(in: other).isEmpty) }
    }

    @Test func `a higher minimum TLS version configured by the system is kept`() {
        let context = SSL_CTX_new(TLS_method())
        defer { SSL_CTX_free(context) }
        SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_3_VERSION), nil)
        #expect(mneme_tls_set_common(context) == 1)
        #expect(SSL_CTX_ctrl(context, SSL_CTRL_GET_MIN_PROTO_VERSION, 0, nil) == Int(TLS1_3_VERSION))
    }

    @Test func `invalid files are reported, and the old certificate is used until valid ones appear`() throws {
        let good = try authority.issue("n", to: Self.node, valid: Self.valid)
        let files = try save(good)
        let watched = try ReloadingContext(files: files.all) { () throws(TLSError) in
            try .node(files, number: 1, cluster: "c")
        }
        let cases: [String: CertificateAuthority.Issued] = try [
            "expired at": authority.issue("n", to: Self.node, valid: Self.past),
            "is not valid before": authority.issue("n", to: Self.node, valid: Self.future),
            "signed by a different CA": foreign.issue("n", to: Self.node, valid: Self.valid),
            "it names urn:mneme:node:2": authority.issue("n", to: .node(numbers: [2], hosts: []), valid: Self.valid),
            "it names no node": authority.issue("n", to: .client, valid: Self.valid),
            "does not match": .init(certificate: good.certificate, key: foreign.own().key),
            "is damaged": .init(certificate: Array(good.certificate.prefix(300)), key: good.key),
            "contains no PEM certificate": .init(certificate: [], key: good.key),
        ]
        for (fragment, issued) in cases {
            try save(issued, over: files)
            #expect([watched.reloadIfChanged(), watched.reloadIfChanged()] == [false, false])
            let problem = watched.problem ?? ""
            #expect(problem.contains(fragment) && problem.contains(files.certificate))
            #expect(watched.context.current === watched.context)
        }
        try save(authority.issue("again", to: Self.node, valid: Self.valid), over: files)
        #expect(
            [watched.reloadIfChanged(), watched.reloadIfChanged(), watched.reloadIfChanged()] == [false, true, false])
        #expect(watched.problem == nil && watched.context.current.certificate?.commonName == "again")
        #expect(watched.context.current.firstToExpire(at: Self.now) == authority.info)
    }

    @Test(
        arguments: [
            ("1:my%20prod", "serverAuth,clientAuth", true, ""),
            ("1:test", "serverAuth,clientAuth", true, "not for node 1"),
            ("1", "serverAuth", true, "needs both"), ("1", "serverAuth,clientAuth", false, "self-signed"),
        ] as [(String, String, Bool, String)])
    func `a certificate made with openssl needs the cluster name, both key usages and the CA's signature`(
        node: String, purposes: String, isSigned: Bool, problem: String
    ) async throws {
        let (files, signer) = (try save(authority.own()), try save(authority.own()))
        var arguments = "req -x509 -config request.cnf -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=n"
            .components(separatedBy: " ")
        arguments += [
            "-addext", "subjectAltName=URI:urn:mneme:node:\(node)", "-addext", "extendedKeyUsage=\(purposes)",
        ]
        if isSigned { arguments += ["-CA", signer.certificate, "-CAkey", signer.key] }
        try await made.openssl(arguments + ["-keyout", files.key, "-out", files.certificate])
        do throws(TLSError) {
            _ = try TLSContext.node(files, number: 1, cluster: "my prod")
            #expect(problem.isEmpty)
        } catch {
            #expect(!problem.isEmpty && error.description.contains(problem))
        }
    }

    @Test func `a CA that is too weak for a handshake is rejected at load time`() async throws {
        let (files, signer) = (try save(authority.own()), try save(authority.own()))
        let arguments = "req -x509 -config request.cnf -newkey rsa:768 -nodes -subj /CN=old".components(
            separatedBy: " ")
        let added = ["-addext", "basicConstraints=critical,CA:TRUE", "-addext", "subjectKeyIdentifier=hash"]
        try await made.openssl(arguments + added + ["-keyout", signer.key, "-out", files.authority])
        let old = try CertificateAuthority(certificateFile: files.authority, keyFile: signer.key)
        let issued = try old.issue("n", to: Self.node, valid: Self.valid)
        try write(issued.certificate, to: files.certificate)
        try write(issued.key, to: files.key)
        do throws(TLSError) {
            _ = try TLSContext.node(files, number: 1, cluster: "c")
            Issue.record("the files were accepted")
        } catch {
            #expect(error.description.contains("too weak"))
        }
    }

    @Test(arguments: Pair.Version.allCases)
    func `a client needs a currently valid certificate from the CA`(version: Pair.Version) throws {
        let server = try serve(save(authority.issue("n", to: Self.node, valid: Self.valid)))
        let known = try connect(save(authority.issue("ai:x", to: .client, valid: Self.valid)), to: server, version)
        #expect(known.atServer.established?.verifiedCertificate?.commonName == "ai:x")
        known.end()
        let cases: [String: CertificateAuthority.Issued] = try [
            "expired at": authority.issue("ai:x", to: .client, valid: Self.past),
            "not valid before": authority.issue("ai:x", to: .client, valid: Self.future),
            "a different CA": foreign.issue("ai:x", to: .client, valid: Self.valid), "self-signed": foreign.own(),
        ]
        for (fragment, issued) in cases {
            let pair = try connect(save(issued), to: server, version)
            #expect(pair.atServer.established == nil && "\(pair.atServer.tlsErrors)".contains(fragment))
            #expect(pair.atClient.tlsErrors.first?.refusesCertificate == true)
            pair.end()
        }
    }

    @Test func `the CA name is sent to clients, unless an allowlist is configured`() throws {
        let files = try save(authority.issue("n", to: Self.node, valid: Self.valid))
        let list = files.directory + "/list"
        try write(String(repeating: "0", count: 64).utf8, to: list)
        let servers = try [serve(files), serve(files, list: list)]
        let counts: [Int32] = servers.map { OPENSSL_sk_num(SSL_CTX_get_client_CA_list($0.context.pointer)) }
        #expect(counts == [1, 0])
    }

    @Test func `a reload disconnects only the clients that were removed from the allowlist`() async throws {
        let files = try save(authority.issue("n", to: Self.node, valid: Self.valid))
        let clients = try [authority, foreign].map { try save($0.issue("ai:x", to: .client, valid: Self.valid)) }
        let lines = try clients.map { client in
            try CertificateInfo(file: client.certificate).fingerprint.map { String(format: "%02x", $0) }.joined()
        }
        let list = files.directory + "/list"
        try write(lines.joined(separator: "\n").utf8, to: list)
        let server = try serve(files, list: list)
        let pairs = try clients.map { try connect($0, to: server) }
        #expect(pairs.map { $0.atServer.established?.verifiedCertificate?.commonName } == ["ai:x", nil])
        func connected(after text: String) throws -> [Bool] {
            try write(text.utf8, to: list)
            for _ in 0..<2 { server.reloadIfChanged() }
            for pair in pairs { pair.loop.advanceTime(by: .seconds(2)) }
            return pairs.map { !$0.atServer.isInactive }
        }
        #expect(try connected(after: "") == [true, true])
        #expect(try connected(after: lines[0] + "\nxyz") == [true, true])
        #expect(server.problem == "mTLS allowlist line 2: unexpected character 'x' (in \(list))")
        try save(authority.renew(files.certificate, valid: Self.valid), over: files)
        #expect(try connected(after: lines[0]) == [true, false])
        let later = try clients.map { try connect($0, to: server) }
        #expect(later.map { $0.atServer.established != nil } == [true, false])
        for pair in pairs + later { pair.end() }
    }
}
