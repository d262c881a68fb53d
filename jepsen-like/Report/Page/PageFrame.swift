/// The HTML skeleton that all pages share.
///
/// It includes a content security policy that forbids network access, and an element that shows script errors. A page
/// must not depend on any other file.
enum PageFrame {
    /// - Parameter data: JSON to embed for the script to read, or nil for none.
    static func html(title: String, style: String, body: Markup, data: [UInt8]? = nil, script: String) -> String {
        // Block all loading and sending, in case text from the history ever gets past the escaping.
        let policy = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'"
        let element: Markup? = data.map { "<script type=\"application/json\" id=\"run-data\">\(embedded($0))</script>" }
        let page: Markup = """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta http-equiv="Content-Security-Policy" content="\(Markup(trusted: policy))">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(title)</title>
            <style>
            \(Markup(trusted: style))
            </style>
            </head>
            <body>
            <p id="script-error" role="alert" hidden></p>
            \(body)
            \(element ?? "")
            <script>
            \(Markup(trusted: Script.errors))
            </script>
            <script>
            \(Markup(trusted: script))
            </script>
            </body>
            </html>

            """
        return page.html
    }

    /// Escapes JSON so that it cannot close its script element. A `<` can occur only in a string, where a Unicode
    /// escape replaces it.
    static func embedded(_ json: [UInt8]) -> Markup {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(json.count + json.count / 64)
        for byte in json {
            if byte == UInt8(ascii: "<") { bytes.append(contentsOf: #"\u003c"#.utf8) } else { bytes.append(byte) }
        }
        return Markup(trusted: String(decoding: bytes, as: UTF8.self))
    }
}
