import TestFiles
import Testing

@testable import TLS

/// Tests loading certificate, key and allowlist files, and the error messages for invalid ones.
@Suite("TLS files")
struct FilesTests {
    private static let digits = String(repeating: "0123456789abcdef", count: 4)
    private static let spaced = (0..<32).map { _ in "AB" }.joined(separator: ":")

    @Test("an allowlist is parsed as in v0.6.3, including CRLF line endings")
    func allowlist() throws {
        let text = """
            \u{feff}# who may enter\r
            \r
              \(Self.digits)  \r
            \(Self.spaced) # node 2
            sha256:\(Self.spaced.lowercased())
            \t# nobody
            sha256::\(String(repeating: "c", count: 63)):c
            """
        let list = try CertificateAllowlist(parsing: String(text.dropFirst()))
        #expect(list.count == 3)
        #expect(
            list.contains([UInt8](repeating: 0xab, count: 32)) && list.contains([UInt8](repeating: 0xcc, count: 32)))
        #expect(!list.contains([UInt8](repeating: 0xac, count: 32)))
    }

    @Test(
        "an invalid line is reported with its line number",
        arguments: [
            ("SHA256:\(digits)", "unexpected character 'S'"), ("sha256: \(digits)", "unexpected character ' '"),
            ("sha256 Fingerprint=\(digits)", "unexpected character 's'"),
            (String(digits.prefix(63)), "expected 64 hex chars (optionally with `:` separators), got 63"),
            ("\(digits)00", "expected 64 hex chars (optionally with `:` separators), got 66"),
            ("sha256:", "expected 64 hex chars (optionally with `:` separators), got 0"),
            ("\(digits.prefix(32))\t\(digits.suffix(32))", "unexpected character '\\t'"),
        ])
    func badLines(_ line: String, _ problem: String) {
        #expect(throws: TLSError.unusable("mTLS allowlist line 3: \(problem)")) {
            try CertificateAllowlist(parsing: "# first\r\n\r\n\(line)\r\n")
        }
    }

    @Test("an empty or missing allowlist prevents the server from starting")
    func noList() async throws {
        let made = try await TestCertificates.made()
        let empty = try made.write("\u{feff}# nobody yet\r\n", to: "empty.list")
        #expect(
            throws: TLSError.unusable(
                "mTLS allowlist \(empty) is empty — refuse to start rather than silently accept all peers")
        ) { try CertificateAllowlist(file: empty) }
        #expect(throws: TLSError.unusable("failed to read mTLS allowlist from /none: No such file or directory")) {
            try CertificateAllowlist(file: "/none")
        }
    }

    @Test("missing system CA certificates are detected, and the searched paths are reported")
    func systemAuthorities() async throws {
        let made = try await TestCertificates.made()
        let empty = try made.write("", to: "empty.pem")
        let folder = String(empty.dropLast("/empty.pem".count))
        #expect(SystemTrustStore(file: "/none", directories: []).areMissing)
        #expect(SystemTrustStore(file: empty, directories: ["/none", "/nowhere"]).areMissing)
        #expect(!SystemTrustStore(file: made.authority, directories: ["/none"]).areMissing)
        #expect(!SystemTrustStore(file: "/none", directories: ["/nowhere", folder]).areMissing)
        let message = TLSError.noAuthorities(file: "/none", directories: ["/nowhere"]).description
        #expect(message.contains("no CA certificates in /none or /nowhere. Install ca-certificates"))
    }

    @Test("certificates and keys load with a byte order mark, CRLF line endings and surrounding text")
    func savedElsewhere() async throws {
        let made = try await TestCertificates.made()
        func changed(_ file: String, _ name: String) throws -> String {
            let text = try String(decoding: TextFile.read(file), as: UTF8.self)
            let lines =
                ["\u{feff}Bag Attributes", "  friendlyName: node 1"] + text.split(separator: "\n").map(String.init)
            return try made.write(lines.joined(separator: "\r\n"), to: name)
        }
        let certificate = try changed(made.server.certificate, "windows.pem")
        let key = try changed(made.server.key, "windows.key")
        _ = try TLSContext.server(certificateFile: certificate, keyFile: key, allowlist: nil)
        _ = try TLSContext.client(authorityFile: certificate, certificateFile: certificate, keyFile: key)
        // One file with both the certificate and a traditional-format key that follows its EC parameters.
        let old = made.path("old.key")
        try await made.openssl(["ecparam", "-name", "prime256v1", "-genkey", "-out", old])
        try await made.openssl([
            "req", "-config", "request.cnf", "-x509", "-new", "-key", old, "-subj", "/CN=x", "-out", "old.pem",
        ])
        let both = try made.write(
            String(decoding: TextFile.read(old) + TextFile.read(made.path("old.pem")), as: UTF8.self), to: "both.pem")
        _ = try TLSContext.server(certificateFile: both, keyFile: both, allowlist: nil)
    }

    @Test("an invalid certificate or key is reported with the file name and the cause")
    func wrongFiles() async throws {
        let made = try await TestCertificates.made()
        let (certificate, key) = (made.server.certificate, made.server.key)
        let locked = made.path("locked.key")
        try await made.openssl(["pkey", "-in", key, "-aes256", "-passout", "pass:secret", "-out", locked])
        let text = try String(decoding: TextFile.read(certificate), as: UTF8.self)
        let damaged = try made.write(text.replacing("MII", with: "MIJ"), to: "damaged.pem")
        let nothing = try made.write("", to: "nothing.pem")
        let wide = try made.write(text.map { "\($0)\0" }.joined(), to: "wide.pem")
        let cases: [(String, String, String)] = [
            (wide, key, "failed to read TLS cert from \(wide): not UTF-8: save it as UTF-8, in the PEM format"),
            ("/none.pem", key, "failed to read TLS cert from /none.pem: No such file or directory"),
            (certificate, "/none.key", "failed to read TLS key from /none.key: No such file or directory"),
            (made.directory, key, "failed to read TLS cert from \(made.directory): Is a directory"),
            (key, key, "TLS cert \(key) contains no PEM certificate"),
            (nothing, key, "TLS cert \(nothing) contains no PEM certificate"),
            (damaged, key, "TLS cert \(damaged) is damaged: "),
            (certificate, certificate, "TLS key \(certificate) contains no PEM private key"),
            (certificate, locked, "TLS key \(locked) is encrypted: store it without a passphrase"),
            (
                certificate, made.client.key,
                "TLS key \(made.client.key) does not match TLS cert \(certificate): key values mismatch"
            ),
        ]
        for (certificate, key, expected) in cases {
            let error = #expect(throws: TLSError.self) {
                try TLSContext.server(certificateFile: certificate, keyFile: key, allowlist: nil)
            }
            #expect(
                error?.description.hasPrefix(expected) == true, "\(error?.description ?? "") instead of \(expected)")
        }
        #expect(throws: TLSError.unusable("a client certificate and its key must be given together")) {
            try TLSContext.client(authorityFile: nil, certificateFile: certificate, keyFile: nil)
        }
    }
}
