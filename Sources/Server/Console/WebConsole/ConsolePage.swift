import CConsolePage
import HTTPServer

/// Serves the static files of the web console under `/console/`.
///
/// The files contain no data, so they need no key. The page fetches everything through the public API, using the
/// visitor's key.
public enum ConsolePage {
    public static let path = "/console/"

    /// The Content-Security-Policy. The page can load from and connect to only its own node. Inline scripts, inline
    /// styles and framing are blocked, and browsers that support Trusted Types reject any call that turns a string into
    /// markup.
    static let contentPolicy = [
        "default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self'", "connect-src 'self'",
        "base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'", "require-trusted-types-for 'script'",
        "trusted-types 'none'",
    ].joined(separator: "; ")

    private static let files: StaticFiles = {
        var contents: [String: [UInt8]] = [:]
        while let name = mneme_console_name(contents.count), let text = mneme_console_text(contents.count) {
            contents[path + String(cString: name)] = Array(String(cString: text).utf8)
        }
        return StaticFiles(contents)
    }()

    /// Returns the response to a console request, or nil if the request is not for the console.
    public static func respond(to request: APIRequest) -> APIResponse? {
        guard request.path.utf8.starts(with: path.utf8) else { return redirection(of: request) }
        var response = files.respond(to: request) ?? APIResponse(status: 404)
        response.headers["content-security-policy"] = contentPolicy
        response.headers["cross-origin-opener-policy"] = "same-origin"
        response.headers["cross-origin-resource-policy"] = "same-origin"
        response.headers["referrer-policy"] = "same-origin"
        return response
    }

    /// Redirects `/console`, and a browser's request for `/`, to the console. For other clients `/` stays a 404, as in
    /// v0.6.3.
    private static func redirection(of request: APIRequest) -> APIResponse? {
        let isForConsole =
            request.path == "/console"
            || (request.path == "/" && request.headers["accept"]?.hasPrefix("text/html") == true)
        guard isForConsole, request.method == "GET" || request.method == "HEAD" else { return nil }
        // The location is relative, so that it works behind a proxy that adds a path prefix.
        return APIResponse(status: 302, headers: APIHeaders([("location", "console/")]))
    }
}
