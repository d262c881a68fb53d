import Foundation
import Posix
import TLS

/// What `mneme certs` keeps: an authority, and below it one directory to hand to each node and client.
///
/// Everything is signed before the first file is written, so bad input leaves nothing behind. Each file is replaced by a
/// rename, because running nodes read them.
public struct CertificateFolder: Sendable {
    public struct Holder: Hashable, Sendable {
        public var name: String
        public var kind: CertificateAuthority.Holder
        /// A colon would end the path in `curl --cert`. No name has a plus, so two cannot get the same directory.
        var directoryName: String { kind == .client ? "client-" + name.replacingOccurrences(of: ":", with: "+") : name }

        public init(name: String, kind: CertificateAuthority.Holder) {
            self.name = name
            self.kind = kind
        }

        /// Loopback is always among the hosts, for commands that run on the node's machine.
        public static func node(_ number: UInt64, hosts: [String] = []) -> Holder {
            let all = hosts + ["localhost", "127.0.0.1", "::1"]
            return Holder(name: "node-\(number)", kind: .node(numbers: [number], hosts: all))
        }

        public static let admin = Holder(name: "admin", kind: .client)
    }
    private typealias Signed = (files: CertificateFiles, issued: CertificateAuthority.Issued, trusted: [UInt8]?)
    private typealias Content = (file: String, bytes: [UInt8], mode: mode_t)

    public static let pathDefault = "./mneme-certs"
    public static let daysDefault = 365
    private static let daySeconds: Int64 = 86_400
    /// The authority outlives the certificates that are made with it by so much.
    private static let authoritySeconds = 3_650 * daySeconds

    public let path: String
    public var authorityFile: String { CertificateFiles(directory: path).authority }
    public var authorityKeyFile: String { path + "/ca.key" }
    public var hasAuthority: Bool { access(authorityFile, F_OK) == 0 || access(authorityKeyFile, F_OK) == 0 }

    public init(path: String) { self.path = path }

    public func files(of holder: Holder) -> CertificateFiles { .init(directory: "\(path)/\(holder.directoryName)") }
    public func has(_ holder: Holder) -> Bool { access(files(of: holder).certificate, F_OK) == 0 }

    /// It begins a day ago, for machines whose clocks are behind.
    public static func validity(days: Int = daysDefault) -> CertificateAuthority.Validity {
        let now = Int64(time(nil))
        return (now - daySeconds)...(now + Int64(days) * daySeconds)
    }

    /// Reads two comma lists. A node is `[NUMBER=]HOST[+HOST…]`; without a number it follows the one before it.
    public static func holders(nodes: String, clients: String) throws(ToolError) -> [Holder] {
        func parts(_ text: String, _ separator: String) -> [String] {
            text.components(separatedBy: separator).map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
        }
        var holders: [Holder] = []
        var number: UInt64 = 0
        for entry in parts(nodes, ",") where !entry.isEmpty {
            let sides = parts(entry, "=")
            number = sides.count == 1 ? number &+ 1 : UInt64(sides[0]) ?? 0
            // `--nodes 3` is a count to `cluster up`, and would be one host here.
            guard sides.count <= 2, number > 0, let hosts = sides.last, UInt64(hosts) == nil else {
                throw ToolError("--nodes: '\(entry)' is not HOST, or NUMBER=HOST with a number of at least 1")
            }
            holders.append(.node(number, hosts: parts(hosts, "+")))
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
            throw ToolError("\(holder.name) is named twice")
        }
        return holders
    }

    /// Makes the authority if there is none, and the holders' certificates. It replaces nothing.
    public func create(_ holders: [Holder], valid: CertificateAuthority.Validity = validity()) throws(ToolError) {
        if let holder = holders.first(where: has) {
            throw ToolError(
                "\(files(of: holder).certificate) exists already. `mneme certs renew` gives it new dates, and "
                    + "--nodes NUMBER=HOST adds another node; for other hosts, remove its directory first")
        }
        let isNew = !hasAuthority
        let own: CertificateAuthority.Issued
        var signed: [Signed] = []
        do throws(TLSError) {
            let authority = isNew ? try CertificateAuthority(valid: Self.outliving(valid)) : try openAuthority()
            if let lapse = authority.facts.lapse { throw .unusable("TLS authority \(authorityFile) \(lapse)") }
            own = try authority.own()
            let trusted: [UInt8]? = try authority.bundle(keeping: authorityFile)
            for holder in holders {
                let issued = try authority.issue(holder.name, to: holder.kind, valid: valid)
                signed.append((files(of: holder), issued, trusted))
            }
        } catch {
            throw ToolError(error.description)
        }
        var all: [Content] = []
        if isNew { all = [(authorityKeyFile, own.key, 0o600), (authorityFile, own.certificate, 0o644)] }
        try write(all + contents(of: signed))
    }

    /// Gives holders new keys and dates, and extends the authority if it would expire before them.
    /// - Parameter names: of their directories; none means all.
    public func renew(_ names: [String], valid: CertificateAuthority.Validity) throws(ToolError) -> [CertificateFiles] {
        var signed: [Signed] = []
        var extended: [UInt8]?
        do {
            let authority = try openAuthority()
            if authority.facts.notAfter < valid.upperBound, try authority.extend(valid: Self.outliving(valid)) {
                extended = try authority.bundle(keeping: authorityFile)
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
        guard !signed.isEmpty else { throw ToolError("\(path) holds no directory with a tls.crt to renew") }
        var all = contents(of: signed)
        // Until all holders have the extended authority, the next renewal must find that it is due.
        if let extended, names.isEmpty { all.append((authorityFile, extended, 0o644)) }
        try write(all)
        return signed.map(\.files)
    }

    private func openAuthority() throws(TLSError) -> CertificateAuthority {
        try CertificateAuthority(certificateFile: authorityFile, keyFile: authorityKeyFile)
    }

    private static func outliving(_ valid: CertificateAuthority.Validity) -> CertificateAuthority.Validity {
        valid.lowerBound...(valid.upperBound + authoritySeconds)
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

    /// All files are written before the first is replaced, so that a full disk leaves no key beside another's certificate.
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

    /// A file that exists keeps its owner and mode, so that a node can still read a key that root has renewed.
    /// - Returns: the path of a temporary file beside it.
    private func stage(_ bytes: [UInt8], for file: String, mode: mode_t) throws(ToolError) -> [CChar] {
        let directory = (file as NSString).deletingLastPathComponent
        do { try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true) } catch {
            throw ToolError("cannot make \(directory): \(error.localizedDescription)")
        }
        var temporary = Array("\(file).XXXXXX".utf8CString)
        let descriptor = mkstemp(&temporary)
        guard descriptor >= 0 else { throw ToolError("write \(file)", errno: errno) }
        defer { close(descriptor) }
        var old = stat()
        let exists = stat(file, &old) == 0
        // A short write sets no error number.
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
