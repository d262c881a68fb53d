/// Serves files that never change while the server runs, such as the web console's pages.
public struct StaticFiles: Sendable {
    private static let contentTypes: [Substring: String] = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8",
        "txt": "text/plain; charset=utf-8", "json": "application/json", "svg": "image/svg+xml", "png": "image/png",
        "ico": "image/x-icon", "woff2": "font/woff2",
    ]
    private var responses: [String: APIResponse] = [:]

    /// - Parameter files: File contents by path, such as `/console/index.html`. An `index.html` is also served for its
    ///   directory.
    public init(_ files: [String: [UInt8]]) {
        for (path, bytes) in files {
            // The ETag is the FNV-1a hash of the content, so that all nodes of one build agree on it.
            let hash = bytes.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
            let type = path.split(separator: ".").last.flatMap { Self.contentTypes[$0] }
            let headers = APIHeaders([
                ("content-type", type ?? "application/octet-stream"), ("etag", "\"\(String(hash, radix: 16))\""),
                ("cache-control", "no-cache"), ("x-content-type-options", "nosniff"),
            ])
            responses[path] = APIResponse(status: 200, headers: headers, body: bytes)
        }
    }

    /// Returns the response for a file, or nil if no file has the request's path.
    public func respond(to request: APIRequest) -> APIResponse? {
        guard let found = responses[request.path.hasSuffix("/") ? request.path + "index.html" : request.path] else {
            return nil
        }
        guard request.method == "GET" || request.method == "HEAD" else {
            return APIResponse(status: 405, headers: APIHeaders([("allow", "GET,HEAD")]))
        }
        guard let known = request.headers["if-none-match"], let tag = found.headers["etag"],
            known == "*" || known.contains(tag)
        else { return found }
        return APIResponse(status: 304, headers: found.headers)
    }
}
