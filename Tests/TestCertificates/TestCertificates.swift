import Foundation

/// Certificates of every kind a test needs, made by `openssl` when they are first asked for, in a directory of their own.
public struct TestCertificates: Sendable {
    public struct Pair: Sendable {
        public var certificate: String
        public var key: String
    }

    public let directory: String
    /// Signs the others.
    public var authority: String { path("authority.pem") }
    /// For localhost, *.example.com, 127.0.0.1 and ::1.
    public var server: Pair { pair("server") }
    /// For localhost, and with 127.0.0.1 where only names belong.
    public var namesOnly: Pair { pair("names") }
    /// For 127.0.0.1 alone.
    public var addressOnly: Pair { pair("address") }
    public var expired: Pair { pair("expired") }
    /// For localhost, by nobody else.
    public var selfSigned: Pair { pair("self") }
    /// Signed by itself and expired: an allowlist does not mind.
    public var client: Pair { pair("client") }
    public var stranger: Pair { pair("stranger") }

    private static let shared = Task { try await TestCertificates(making: ()) }
    private static let folder = FileManager.default.temporaryDirectory
        .appending(path: "mneme-certificates-\(UUID().uuidString)")

    public static func made() async throws -> TestCertificates { try await shared.value }

    public func path(_ name: String) -> String { "\(directory)/\(name)" }

    /// In the form of an allowlist.
    public func fingerprint(of pair: Pair) async throws -> String {
        let said = try await openssl(["x509", "-in", pair.certificate, "-noout", "-fingerprint", "-sha256"])
        return String(said.split(separator: "=").last ?? "").trimmingCharacters(in: .whitespacesAndNewlines)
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
        // All tests share them, so they go with the process; what cannot be removed is in the system's directory for it.
        atexit { try? FileManager.default.removeItem(at: TestCertificates.folder) }
        // The system's own settings for requests differ from machine to machine.
        _ = try write("[req]\ndistinguished_name = name\n[name]\n", to: "request.cnf")
        try await request("authority", "Test authority")
        try await sign("authority", "basicConstraints = critical, CA:TRUE", by: nil)
        let names = [
            ("server", "DNS:localhost, DNS:*.example.com, IP:127.0.0.1, IP:::1"),
            ("names", "DNS:localhost, DNS:127.0.0.1"), ("address", "IP:127.0.0.1"), ("expired", "DNS:localhost"),
        ]
        for (name, subjects) in names {
            try await request(name, "localhost")
            try await sign(name, "subjectAltName = \(subjects)", by: "authority", days: name == "expired" ? -1 : 30)
        }
        for name in ["self", "client", "stranger"] {
            try await request(name, name)
            try await sign(name, "subjectAltName = DNS:localhost", by: nil, days: name == "client" ? -1 : 30)
        }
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
