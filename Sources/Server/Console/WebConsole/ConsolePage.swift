import CConsolePage
import HTTPServer

/// Serves the files of the console under `/console/`.
///
/// They hold no data, so they need no key. All that the page shows it asks for by public routes, with its visitor's key.
public enum ConsolePage {
    public static let path = "/console/"

    /// The page may load and call its own node only. No inline script or style runs, no other page may frame it, and
    /// browsers that know trusted types refuse every call that would turn a string into markup.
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

    /// - Returns: nil when the request is not for the console.
    public static func respond(to request: APIRequest) -> APIResponse? {
        guard request.path.utf8.starts(with: path.utf8) else { return redirection(of: request) }
        var response = files.respond(to: request) ?? APIResponse(status: 404)
        response.headers["content-security-policy"] = contentPolicy
        response.headers["cross-origin-opener-policy"] = "same-origin"
        response.headers["cross-origin-resource-policy"] = "same-origin"
        response.headers["referrer-policy"] = "same-origin"
        return response
    }

    /// Leads a person who has typed too little to the page. For programs `/` stays unknown, as in v0.6.3.
    private static func redirection(of request: APIRequest) -> APIResponse? {
        let isMeant =
            request.path == "/console"
            || (request.path == "/" && request.headers["accept"]?.hasPrefix("text/html") == true)
        guard isMeant, request.method == "GET" || request.method == "HEAD" else { return nil }
        // The place is relative, so that it holds behind a proxy that adds a prefix.
        return APIResponse(status: 302, headers: APIHeaders([("location", "console/")]))
    }
}
