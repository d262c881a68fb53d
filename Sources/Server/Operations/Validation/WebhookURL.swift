import MnemeHTTPClient

/// Validates webhook URLs to prevent requests to private networks (SSRF).
///
/// The rules are those of v0.6.3, and also reject user names in the URL and IPv6 forms of private IPv4 addresses. Host
/// names are not resolved here. The delivery code checks the resolved addresses with `refusal(of:allowsLoopback:)`.
public enum WebhookURL {
    public static let bytesMax = 2_048

    package struct Problem: Error {
        package let description: String
        init(_ description: String) { self.description = description }
    }

    /// Returns why the URL is not allowed, or nil if it is.
    public static func problem(_ url: String) -> String? {
        do { _ = try parse(url) } catch { return error.description }
        return nil
    }

    /// Parses a URL and checks that a webhook may use it.
    package static func parse(_ text: String) throws(Problem) -> HTTPURL {
        if text.utf8.count > bytesMax { throw Problem("url exceeds max length of \(bytesMax) bytes") }
        if text.utf8.contains(where: { $0 <= 0x20 || $0 >= 0x7F || $0 == UInt8(ascii: "\\") }) {
            throw Problem("url contains invalid characters")
        }
        let url: HTTPURL
        do { url = try HTTPURL(parsing: text).withoutTrailingDot } catch {
            switch error {
            case .unsupportedScheme: throw Problem("url must have the scheme http or https")
            case .hasUserName: throw Problem("url must not contain a user name")
            case .invalidAuthority: throw Problem("url has no valid host")
            }
        }
        guard !url.host.isEmpty else { throw Problem("url has no valid host") }
        switch kind(of: url.host) {
        case .refused(let addressKind):
            throw Problem("url points to a \(addressKind) address, which webhooks may not use")
        case .external where !url.isTLS:
            throw Problem("http is for loopback only; use https for the non-loopback host '\(url.host)'")
        case .loopback, .external: return url
        }
    }

    /// Returns why connecting to a resolved address (4 or 16 bytes) is forbidden, or nil if it is allowed.
    public static func refusal(of address: [UInt8], allowsLoopback: Bool) -> String? {
        switch address.count == 4 ? kind(ofIPv4: address) : kind(ofIPv6Bytes: address) {
        case .loopback: allowsLoopback ? nil : "loopback"
        case .refused(let addressKind): addressKind
        case .external: nil
        }
    }

    private enum Kind {
        case loopback, external
        case refused(String)
    }

    private static func kind(of host: String) -> Kind {
        if host == "localhost" || host == "localhost.localdomain" { return .loopback }
        if host.hasPrefix("[") { return kind(ofIPv6: String(host.dropFirst().dropLast())) }
        if let address = IPAddress.v4(host) { return kind(ofIPv4: address) }
        // Reject other numeric forms (octal, hexadecimal, a single integer), which could disguise a private address.
        if let last = host.split(separator: ".").last, last.allSatisfy(\.isNumber) || last.hasPrefix("0x") {
            return .refused("non-standard numeric")
        }
        return .external
    }

    private static func kind(ofIPv4 address: [UInt8]) -> Kind {
        switch (address[0], address[1]) {
        case (127, _): .loopback
        case (10, _), (172, 16...31), (192, 168), (100, 64...127): .refused("private")
        case (169, 254): .refused("link-local")
        case (0, _): .refused("unspecified")
        case (198, 18...19): .refused("test network")
        case (192, 0) where address[2] == 2: .refused("test network")
        case (198, 51) where address[2] == 100: .refused("test network")
        case (203, 0) where address[2] == 113: .refused("test network")
        // IETF protocol assignments and the deprecated 6to4 relay range.
        case (192, 0) where address[2] == 0: .refused("reserved")
        case (192, 88) where address[2] == 99: .refused("reserved")
        case (224...239, _): .refused("multicast")
        case (240...255, _): .refused("broadcast or reserved")
        default: .external
        }
    }

    private static func kind(ofIPv6 text: String) -> Kind {
        guard let address = IPAddress.v6(text) else { return .refused("malformed IPv6") }
        return kind(ofIPv6Bytes: address)
    }

    private static func kind(ofIPv6Bytes address: [UInt8]) -> Kind {
        let last = Array(address.suffix(4))
        // In these ranges the last four bytes are an IPv4 address, or some systems treat them as one.
        switch (address.prefix(8).allSatisfy { $0 == 0 }, Array(address[8..<12])) {
        case (true, [0, 0, 0, 0]):
            return last == [0, 0, 0, 1]
                ? .loopback : .refused(last == [0, 0, 0, 0] ? "unspecified" : "IPv4-compatible")
        case (true, [0, 0, 0xFF, 0xFF]): return kind(ofIPv4: last)
        case (true, [0xFF, 0xFF, 0, 0]): return .refused("IPv4-translated")
        default: break
        }
        // NAT64 and 6to4 addresses embed an IPv4 address. Outside the well-known NAT64 /96 prefix, its position varies.
        if address.starts(with: [0x00, 0x64, 0xFF, 0x9B]) {
            return address[4..<12].allSatisfy { $0 == 0 } ? kind(ofIPv4: last) : .refused("locally translated")
        }
        if address.starts(with: [0x20, 0x02]) { return kind(ofIPv4: Array(address[2..<6])) }
        if address[0] == 0xFE && address[1] & 0xC0 == 0x80 { return .refused("link-local") }
        if address[0] == 0xFE && address[1] & 0xC0 == 0xC0 { return .refused("private (site-local)") }
        if address[0] & 0xFE == 0xFC { return .refused("private (unique-local)") }
        if address[0] == 0xFF { return .refused("multicast") }
        // Documentation: 2001:db8::/32 and 3fff::/20.
        if address.starts(with: [0x20, 0x01, 0x0D, 0xB8]) || (address.starts(with: [0x3F, 0xFF]) && address[2] < 0x10) {
            return .refused("test network")
        }
        // Only 2000::/3 is allocated. Within it, 2001::/23 is reserved for protocols such as benchmarking and Teredo,
        // which embeds an IPv4 address.
        let isAssigned = address[0] & 0xE0 == 0x20 && !(address.starts(with: [0x20, 0x01]) && address[2] < 0x02)
        return isAssigned ? .external : .refused("reserved")
    }
}

/// Strict parsers for IP address literals. Each returns the address bytes, or nil if the text is invalid.
public enum IPAddress {
    /// Parses a dotted-decimal IPv4 address into 4 bytes, or returns nil if it is malformed.
    public static func v4(_ text: String) -> [UInt8]? {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 4 else { return nil }
        var bytes: [UInt8] = []
        for part in parts {
            // Reject leading zeros, which some resolvers read as octal.
            guard !part.isEmpty, part.count <= 3, part.count == 1 || part.first != "0",
                part.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let byte = UInt8(part)
            else { return nil }
            bytes.append(byte)
        }
        return bytes
    }

    /// Parses an IPv6 address into 16 bytes, or returns nil if it is malformed.
    public static func v6(_ text: String) -> [UInt8]? {
        let halves = text.components(separatedBy: "::")
        guard halves.count <= 2 else { return nil }
        guard let head = groups(halves[0]) else { return nil }
        guard halves.count == 2 else { return head.count == 16 ? head : nil }
        guard let tail = groups(halves[1]), head.count + tail.count <= 14 else { return nil }
        return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
    }

    private static func groups(_ text: String) -> [UInt8]? {
        if text.isEmpty { return [] }
        var bytes: [UInt8] = []
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        for (index, part) in parts.enumerated() {
            if index == parts.count - 1, part.contains(".") {
                guard let tail = v4(String(part)) else { return nil }
                bytes += tail
                continue
            }
            guard (1...4).contains(part.utf8.count), part.utf8.allSatisfy({ ASCII.hexadecimalDigit($0) != nil }),
                let group = UInt16(part, radix: 16)
            else { return nil }
            bytes += [UInt8(group >> 8), UInt8(truncatingIfNeeded: group)]
        }
        return bytes.count <= 16 ? bytes : nil
    }
}

extension String {
    /// Replaces the Foundation method of the same name, which this module does not import.
    fileprivate func components(separatedBy separator: String) -> [String] {
        var found: [String] = []
        var rest = self[...]
        while let range = rest.range(of: separator) {
            found.append(String(rest[..<range.lowerBound]))
            rest = rest[range.upperBound...]
        }
        return found + [String(rest)]
    }
}

extension StringProtocol where SubSequence == Substring {
    fileprivate func range(of text: String) -> Range<Index>? {
        var start = startIndex
        while start < endIndex {
            if self[start...].hasPrefix(text) {
                return start..<index(start, offsetBy: text.count)
            }
            start = index(after: start)
        }
        return nil
    }
}
