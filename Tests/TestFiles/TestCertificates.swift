import Foundation

/// Test certificates of every kind, generated with `openssl` on first use in a temporary directory.
public struct TestCertificates: Sendable {
    public struct Pair: Sendable {
        public var certificate: String
        public var key: String
    }

    public let directory: String
    /// The path of the CA certificate that signs the server certificates.
    public var authority: String { path("authority.pem") }
    /// A certificate for localhost, *.example.com, 127.0.0.1 and ::1.
    public var server: Pair { pair("server") }
    /// A certificate for localhost that also lists 127.0.0.1 as a DNS name instead of an IP address.
    public var namesOnly: Pair { pair("names") }
    /// A certificate for 127.0.0.1 only.
    public var addressOnly: Pair { pair("address") }
    public var expired: Pair { pair("expired") }
    /// A self-signed certificate for localhost.
    public var selfSigned: Pair { pair("self") }
    /// A self-signed and expired certificate, which an allowlist still accepts.
    public var client: Pair { pair("client") }
    public var stranger: Pair { pair("stranger") }

    private static let shared = Task { try await TestCertificates(making: ()) }
    private static let folder = FileManager.default.temporaryDirectory
        .appending(path: "mneme-certificates-\(UUID().uuidString)")

    public static func made() async throws -> TestCertificates { try await shared.value }

    public func path(_ name: String) -> String { "\(directory)/\(name)" }

    /// Returns the certificate's SHA-256 fingerprint in allowlist format.
    public func fingerprint(of pair: Pair) async throws -> String {
        let output = try await openssl(["x509", "-in", pair.certificate, "-noout", "-fingerprint", "-sha256"])
        return String(output.split(separator: "=").last ?? "").trimmingCharacters(in: .whitespacesAndNewlines)
    }

    public func write(_ text: String, to name: String) throws -> String {
        try Data(text.utf8).write(to: URL(fileURLWithPath: path(name)))
        return path(name)
    }

    @discardableResult
    public func openssl(_ arguments: [String]) async throws -> String {
        let done = try await Tool.run("openssl", arguments, in: directory)
        guard done.status == 0 else {
            throw ToolProblem(description: "openssl \(arguments.joined(separator: " ")): \(done.errors)")
        }
        return done.output
    }

    private func pair(_ name: String) -> Pair { Pair(certificate: path("\(name).pem"), key: path("\(name).key")) }

    private init(making: Void) async throws {
        try FileManager.default.createDirectory(at: Self.folder, withIntermediateDirectories: true)
        directory = Self.folder.path
        // All tests share the files, so they are removed at exit. A failure only leaves them in the temporary
        // directory.
        atexit { try? FileManager.default.removeItem(at: TestCertificates.folder) }
        // Use our own request configuration, because the system's differs between machines.
        _ = try write("[req]\ndistinguished_name = name\n[name]\n", to: "request.cnf")
        try await request("authority", "Test authority")
        try await sign("authority", "basicConstraints = critical, CA:TRUE\nkeyUsage = critical, keyCertSign", by: nil)
        let names = [
            ("server", "DNS:localhost, DNS:*.example.com, IP:127.0.0.1, IP:::1"),
            ("names", "DNS:localhost, DNS:127.0.0.1"), ("address", "IP:127.0.0.1"), ("expired", "DNS:localhost"),
        ]
        for (name, subjects) in names {
            try await request(name, "localhost")
            try await sign(name, "subjectAltName = \(subjects)", by: "authority", days: name == "expired" ? 0 : 30)
        }
        for name in ["self", "client", "stranger"] {
            try await request(name, name)
            try await sign(name, "subjectAltName = DNS:localhost", by: nil, days: name == "client" ? 0 : 30)
        }
        // OpenSSL 3.4 and later refuse a negative number of days, so these expire in the second of their creation.
        try await Task.sleep(for: .seconds(1))
    }

    private func request(_ name: String, _ subject: String) async throws {
        try await openssl([
            "req", "-config", "request.cnf", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-keyout", "\(name).key", "-out", "\(name).csr", "-subj", "/CN=\(subject)",
        ])
    }

    private func sign(_ name: String, _ extensions: String, by authority: String?, days: Int = 30) async throws {
        _ = try write(extensions + "\n", to: "\(name).ext")
        let signer = authority.map { ["-CA", "\($0).pem", "-CAkey", "\($0).key", "-CAcreateserial"] }
        try await openssl(
            ["x509", "-req", "-in", "\(name).csr", "-out", "\(name).pem", "-days", "\(days)"]
                + ["-extfile", "\(name).ext"] + (signer ?? ["-signkey", "\(name).key"]))
    }
}
