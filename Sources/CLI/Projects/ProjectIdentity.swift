import Foundation
import MnemeCrypto
import TextFormats

/// What distinguishes a project from others of the same name.
public struct ProjectIdentity: Hashable, Sendable {
    /// The namespace that the project gets unless another project has it.
    public var name: String
    /// A remote without scheme, user and port, such as `github.com/acme/shop`, or a path such as `~/code/shop`.
    public var address: String

    var isRemote: Bool { !address.hasPrefix("/") && !address.hasPrefix("~") }
    private var parts: [Substring] { address.split(separator: "/") }

    /// A suffix that makes the name unique, and is the same on every machine.
    var qualifier: String {
        let owner = (parts.dropLast().last ?? "").filter { $0.isASCII && ($0.isLetter || $0.isNumber) }.prefix(32)
        let hash = hexadecimal(SHA256Digest.of(Array(address.utf8)).prefix(3))
        return owner.isEmpty ? "@\(hash)" : "@\(owner).\(hash)"
    }

    /// Returns whether another address is that of this project. A host without a dot can be an SSH alias of any host.
    package func matches(_ address: String) -> Bool {
        let other = Self(name: name, address: address)
        guard isRemote, other.isRemote, parts.count > 2, address != self.address else { return address == self.address }
        return parts.dropFirst() == other.parts.dropFirst() && parts[0].contains(".") != other.parts[0].contains(".")
    }

    /// Returns whether two remotes have one owner. With a new owner, a repository may be a copy for another customer.
    func hasOwner(of other: Self) -> Bool { parts.dropFirst().dropLast() == other.parts.dropFirst().dropLast() }

    /// Returns whether both are remotes that differ at most in their host.
    func isMirror(of other: Self) -> Bool { isRemote && other.isRemote && parts.dropFirst() == other.parts.dropFirst() }
}

extension ProjectIdentity {
    /// Returns a remote's URL without a final `/.git` and the parts that can hold credentials.
    /// - Returns: nil for an `ext::` remote, which is a command line.
    static func location(ofRemote url: String) -> String? {
        guard !url.hasPrefix("ext::") else { return nil }
        var url = url
        if let scheme = url.firstRange(of: "://"), url[..<scheme.lowerBound].lowercased().contains("http") {
            var rest = url[scheme.upperBound...]
            // A password can contain a slash that was not encoded.
            let authority = rest.prefix { $0 != "/" }
            let hasPassword = !authority.drop { $0 != ":" }.dropFirst().allSatisfy(\.isNumber)
            if let end = authority.lastIndex(of: "@") ?? (hasPassword ? rest.lastIndex(of: "@") : nil) {
                rest = rest[end...].dropFirst()
            }
            url = String(url[..<scheme.upperBound] + rest.prefix { $0 != "?" && $0 != "#" })
        }
        while url.hasSuffix("/") { url.removeLast() }
        return url.hasSuffix("/.git") ? String(url.dropLast(5)) : url
    }

    /// Returns nil if the URL is a local path.
    init?(name: String, url: String) {
        let scheme = url.firstRange(of: "://")
        let rest = url[(scheme?.upperBound ?? url.startIndex)...].lowercased()
        guard !url.hasPrefix("file://"),
            let end = scheme == nil ? rest.firstIndex(of: ":") : rest.firstIndex(of: "/") ?? rest.endIndex,
            !rest[..<end].contains("/"), let server = rest[..<end].split(separator: "@").last
        else { return nil }
        var labels = server.prefix { $0 != ":" || server.hasPrefix("[") }.split(separator: ".")
        if labels.count > 2, ["ssh", "altssh", "www"].contains(labels[0]) { labels.removeFirst() }
        // `github.com-work` is the usual form of an SSH alias for a second account.
        if labels.count > 1 { labels.append(labels.removeLast().prefix { $0 != "-" }) }
        // Azure DevOps and Bitbucket Server have these segments in only one of their two forms of URL.
        var path = rest[end...].dropFirst().prefix { $0 != "?" }.split(separator: "/").filter { $0 != "_git" }
        if path.count > 2, ["v3", "scm"].contains(path[0]) { path.removeFirst() }
        // In `codecommit://profile@shop`, only the profile tells accounts apart.
        if path.isEmpty { path = [name.lowercased()[...]] }
        let address = labels.joined(separator: ".") + "/" + path.joined(separator: "/")
        self.init(name: name, address: address.hasSuffix(".git") ? String(address.dropLast(4)) : address)
    }
}
