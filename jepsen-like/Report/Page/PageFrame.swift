/// What every page has around its contents.
///
/// This includes a policy that forbids network access and a place where script errors show. A page must not depend on
/// another file.
enum PageFrame {
    /// - Parameters:
    ///   - data: becomes a JSON element that the script reads; nil for none.
    static func html(title: String, style: String, body: Markup, data: [UInt8]? = nil, script: String) -> String {
        // Nothing is loaded and nothing can be sent, even if a text of the history should get around the escaping.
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

    /// JSON that cannot end the element it stands in: a `<` is only ever part of a string, where it has another
    /// spelling.
    static func embedded(_ json: [UInt8]) -> Markup {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(json.count + json.count / 64)
        for byte in json {
            if byte == UInt8(ascii: "<") { bytes.append(contentsOf: #"\u003c"#.utf8) } else { bytes.append(byte) }
        }
        return Markup(trusted: String(decoding: bytes, as: UTF8.self))
    }
}
