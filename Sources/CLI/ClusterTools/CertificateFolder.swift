import Foundation
import Posix
import TLS

/// The directory that `mneme certs` manages: a CA, and one subdirectory of certificate files for each node and client.
///
/// All certificates are signed before the first file is written, so invalid input leaves no files behind. Each file is
/// replaced atomically by a rename, because running nodes read these files.
public struct CertificateFolder: Sendable {
    /// A node or client that a certificate is issued to.
    public struct Holder: Hashable, Sendable {
        public var name: String
        public var kind: CertificateAuthority.Holder
        /// The name of the holder's subdirectory. Colons become `+`, because a colon would end the path in `curl
        /// --cert`. Names cannot contain `+`, so two clients never share a directory.
        var directoryName: String { kind == .client ? "client-" + name.replacingOccurrences(of: ":", with: "+") : name }

        public init(name: String, kind: CertificateAuthority.Holder) {
            self.name = name
            self.kind = kind
        }

        /// Returns the holder for a node. Its hosts always include loopback, for commands that run on the node's
        /// machine.
        /// - Parameter spareIDs: How many ids to add for the node's replacements, in steps of `spareIDStep`.
        public static func node(_ number: UInt64, hosts: [String] = [], spareIDs: Int = 0) -> Holder {
            let numbers = (0...UInt64(spareIDs)).map { number + $0 * CertificateFolder.spareIDStep }
            let all = hosts + ["localhost", "127.0.0.1", "::1"]
            return Holder(name: "node-\(number)", kind: .node(numbers: numbers, hosts: all))
        }

        public static let admin = Holder(name: "admin", kind: .client)
    }
    private typealias Signed = (files: CertificateFiles, issued: CertificateAuthority.Issued, trusted: [UInt8]?)
    private typealias Content = (file: String, bytes: [UInt8], mode: mode_t)

    public static let pathDefault = "./mneme-certs"
    public static let daysDefault = 365
    /// The spare ids of node 3 are 103, 203 and so on, so no two certificates share an id.
    public static let spareIDStep: UInt64 = 100
    private static let daySeconds: Int64 = 86_400
    /// How much longer the CA is valid than the certificates issued together with it.
    private static let caExtraSeconds = 3_650 * daySeconds

    public let path: String
    public var caFile: String { CertificateFiles(directory: path).authority }
    public var caKeyFile: String { path + "/ca.key" }
    public var hasCA: Bool { access(caFile, F_OK) == 0 || access(caKeyFile, F_OK) == 0 }

    public init(path: String) { self.path = path }

    /// Returns the paths of the files in the holder's subdirectory.
    public func files(of holder: Holder) -> CertificateFiles { .init(directory: "\(path)/\(holder.directoryName)") }
    /// Returns whether the holder's certificate file exists.
    public func has(_ holder: Holder) -> Bool { access(files(of: holder).certificate, F_OK) == 0 }

    /// Returns a validity period that ends in `days` days. It starts one day ago, to allow for clocks that are behind.
    public static func validity(days: Int = daysDefault) -> CertificateAuthority.Validity {
        let now = Int64(time(nil))
        return (now - daySeconds)...(now + Int64(days) * daySeconds)
    }

    /// Parses the comma-separated values of `--nodes` and `--clients`. A node is `[NUMBER=]HOST[+HOST…]`, and NUMBER
    /// defaults to the previous node's number plus one.
    public static func holders(nodes: String, clients: String, spareIDs: Int = 0) throws(ToolError) -> [Holder] {
        func parts(_ text: String, _ separator: String) -> [String] {
            text.components(separatedBy: separator).map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
        }
        var holders: [Holder] = []
        var number: UInt64 = 0
        for entry in parts(nodes, ",") where !entry.isEmpty {
            let sides = parts(entry, "=")
            number = sides.count == 1 ? number &+ 1 : UInt64(sides[0]) ?? 0
            // Reject a numeric host: `--nodes 3` is a node count for `cluster up`, but would be read as one host here.
            guard sides.count <= 2, number > 0, let hosts = sides.last, UInt64(hosts) == nil else {
                throw ToolError("--nodes: '\(entry)' is not HOST, or NUMBER=HOST with a number of at least 1")
            }
            guard spareIDs == 0 || number <= spareIDStep else {
                throw ToolError("--spare-ids needs node numbers of at most \(spareIDStep) (got \(number))")
            }
            holders.append(.node(number, hosts: parts(hosts, "+"), spareIDs: spareIDs))
        }
        for name in parts(clients, ",") where !name.isEmpty {
            let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-:@.".contains($0)) }
            guard isPlain, name.count <= 64 else {
                throw ToolError("--clients: '\(name)' must be at most 64 letters, digits and _ - : @ .")
            }
            holders.append(Holder(name: name, kind: .client))
        }
        var names: Set<String> = []
        for holder in holders where !names.insert(holder.name).inserted {
            throw ToolError("\(holder.name) is listed twice")
        }
        return holders
    }

    /// Creates the holders' certificates, and the CA if there is none. It never replaces an existing certificate, and
    /// skips one that is as wanted, so it can be repeated.
    public func create(_ wanted: [Holder], valid: CertificateAuthority.Validity = validity()) throws(ToolError) {
        var holders: [Holder] = []
        for holder in wanted where try !isIssued(to: holder) { holders.append(holder) }
        if let holder = holders.first(where: has) {
            throw ToolError(
                """
                \(files(of: holder).certificate) already exists. Use `mneme certs renew` to extend it, or --nodes \
                NUMBER=HOST to add another node; to change its hosts, remove its directory first
                """
            )
        }
        let isNew = !hasCA
        let own: CertificateAuthority.Issued
        var signed: [Signed] = []
        do throws(TLSError) {
            let authority = isNew ? try CertificateAuthority(valid: Self.caValidity(valid)) : try openCA()
            if let lapse = authority.info.validityProblem { throw .unusable("CA certificate \(caFile) \(lapse)") }
            own = try authority.own()
            let trusted: [UInt8]? = try authority.bundle(keeping: caFile)
            for holder in holders {
                let issued = try authority.issue(holder.name, to: holder.kind, valid: valid)
                signed.append((files(of: holder), issued, trusted))
            }
        } catch {
            throw ToolError(error.description)
        }
        var all: [Content] = []
        if isNew { all = [(caKeyFile, own.key, 0o600), (caFile, own.certificate, 0o644)] }
        try write(all + contents(of: signed))
    }

    /// Issues new keys and certificates to existing holders, and extends the CA if it would expire before them.
    /// - Parameter names: The names of the holders' subdirectories. An empty list renews all holders.
    public func renew(_ names: [String], valid: CertificateAuthority.Validity) throws(ToolError) -> [CertificateFiles] {
        var signed: [Signed] = []
        var extended: [UInt8]?
        do {
            let authority = try openCA()
            if authority.info.notAfter < valid.upperBound, try authority.extend(valid: Self.caValidity(valid)) {
                extended = try authority.bundle(keeping: caFile)
            }
            for name in names.isEmpty ? try FileManager.default.contentsOfDirectory(atPath: path).sorted() : names {
                let files = CertificateFiles(directory: "\(path)/\(name)")
                if names.isEmpty, access(files.certificate, F_OK) != 0, errno != EACCES { continue }
                let trusted: [UInt8]? = extended == nil ? nil : try authority.bundle(keeping: files.authority)
                signed.append((files, try authority.renew(files.certificate, valid: valid), trusted))
            }
        } catch {
            throw ToolError("\(error)")
        }
        guard !signed.isEmpty else { throw ToolError("\(path) has no subdirectory with a tls.crt to renew") }
        var all = contents(of: signed)
        // Save the extended CA only when all holders receive it. Until then, the next renewal must see that the CA
        // still needs extending.
        if let extended, names.isEmpty { all.append((caFile, extended, 0o644)) }
        try write(all)
        return signed.map(\.files)
    }

    private func isIssued(to holder: Holder) throws(ToolError) -> Bool {
        guard hasCA, has(holder) else { return false }
        do { return try openCA().hasIssued(files(of: holder).certificate, to: holder.kind) } catch {
            throw ToolError(error.description)
        }
    }

    private func openCA() throws(TLSError) -> CertificateAuthority {
        try CertificateAuthority(certificateFile: caFile, keyFile: caKeyFile)
    }

    private static func caValidity(_ valid: CertificateAuthority.Validity) -> CertificateAuthority.Validity {
        valid.lowerBound...(valid.upperBound + caExtraSeconds)
    }

    private func contents(of signed: [Signed]) -> [Content] {
        var all: [Content] = []
        for (files, issued, trusted) in signed {
            if let trusted { all.append((files.authority, trusted, 0o644)) }
            all.append((files.key, issued.key, 0o600))
            all.append((files.certificate, issued.certificate, 0o644))
        }
        return all
    }

    /// Writes all temporary files before renaming any, so that a full disk cannot leave a key beside a certificate that
    /// does not match it.
    private func write(_ all: [Content]) throws(ToolError) {
        var staged: [[CChar]] = []
        do throws(ToolError) {
            for content in all { staged.append(try stage(content.bytes, for: content.file, mode: content.mode)) }
            for (temporary, content) in zip(staged, all) {
                guard rename(temporary, content.file) == 0 else {
                    throw ToolError("replace \(content.file)", errno: errno)
                }
            }
        } catch {
            for temporary in staged { unlink(temporary) }
            throw error
        }
    }

    /// Writes the new content of `file` to a temporary file beside it. If `file` exists, its owner and mode are copied,
    /// so that a node can still read a key that root renewed.
    /// - Returns: The path of the temporary file.
    private func stage(_ bytes: [UInt8], for file: String, mode: mode_t) throws(ToolError) -> [CChar] {
        try GitExclusion.createDirectory((file as NSString).deletingLastPathComponent)
        if mode & 0o044 == 0 { GitExclusion.add(path: file) }
        var temporary = Array("\(file).XXXXXX".utf8CString)
        let descriptor = mkstemp(&temporary)
        guard descriptor >= 0 else { throw ToolError("write \(file)", errno: errno) }
        defer { close(descriptor) }
        var old = stat()
        let exists = stat(file, &old) == 0
        // A short write does not set errno, so report it as a full disk.
        errno = ENOSPC
        guard pwrite(descriptor, bytes, bytes.count, 0) == bytes.count,
            !exists || fchown(descriptor, old.st_uid, old.st_gid) == 0,
            fchmod(descriptor, exists ? old.st_mode & 0o777 : mode) == 0, fsync(descriptor) == 0
        else {
            let failure = ToolError("write \(file)", errno: errno)
            unlink(temporary)
            throw failure
        }
        return temporary
    }
}
