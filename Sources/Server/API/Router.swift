import APICodec

/// Matches a method and path to a route.
///
/// A static path takes precedence over a parameter, and a trailing slash makes a path distinct. A parameter is one
/// non-empty segment, and only parameters are percent-decoded. `HEAD` matches every `GET` route.
struct Router: Sendable {
    enum Match: Sendable {
        /// A matching route. `index` is its position in the route table, which `RequestCounters` uses.
        case route(Route, index: Int, parameter: String)
        /// The path exists but does not support the method. `allow` is the value of the `Allow` header.
        case methodNotAllowed(allow: String)
        case unknownPath
        /// The path parameter is not valid UTF-8 after percent-decoding.
        case invalidParameter(pattern: String)
    }

    private struct PathEntry: Sendable {
        var methods: [(route: Route, index: Int)] = []
        var allow: String {
            methods.map { $0.route.method == "GET" ? "GET,HEAD" : $0.route.method }.joined(separator: ",")
        }
    }
    private struct PatternEntry: Sendable {
        var prefix: [UInt8]
        var suffix: [UInt8]
        var entry: PathEntry
    }

    private var statics: [String: PathEntry] = [:]
    private var patterns: [PatternEntry] = []

    init(_ routes: [Route]) {
        for (index, route) in routes.enumerated() {
            guard let open = route.pattern.firstIndex(of: "{"), let close = route.pattern.firstIndex(of: "}") else {
                statics[route.pattern, default: PathEntry()].methods.append((route, index))
                continue
            }
            let prefix = Array(route.pattern[..<open].utf8)
            let suffix = Array(route.pattern[route.pattern.index(after: close)...].utf8)
            if let existing = patterns.firstIndex(where: { $0.prefix == prefix && $0.suffix == suffix }) {
                patterns[existing].entry.methods.append((route, index))
            } else {
                patterns.append(
                    PatternEntry(
                        prefix: prefix, suffix: suffix, entry: PathEntry(methods: [(route, index)])))
            }
        }
    }

    func match(method: String, path: String) -> Match {
        if let entry = statics[path] { return Router.select(entry, method: method, parameter: "") }
        let bytes = Array(path.utf8)
        for pattern in patterns {
            let prefix = pattern.prefix
            let suffix = pattern.suffix
            guard bytes.count > prefix.count + suffix.count, bytes.starts(with: prefix),
                bytes.suffix(suffix.count).elementsEqual(suffix)
            else { continue }
            let raw = bytes[prefix.count..<(bytes.count - suffix.count)]
            if raw.contains(UInt8(ascii: "/")) { continue }
            guard let parameter = PercentEncoding.decoded(raw) else {
                return .invalidParameter(pattern: String(decoding: prefix + "{…}".utf8 + suffix, as: UTF8.self))
            }
            return Router.select(pattern.entry, method: method, parameter: parameter)
        }
        return .unknownPath
    }

    private static func select(_ entry: PathEntry, method: String, parameter: String) -> Match {
        let wanted = method == "HEAD" ? "GET" : method
        for (route, index) in entry.methods where route.method == wanted {
            return .route(route, index: index, parameter: parameter)
        }
        return .methodNotAllowed(allow: entry.allow)
    }
}
