import JSON

/// The section that shows the run's configuration and the command that repeats it.
///
/// Every header field is shown, including unknown ones.
struct RunSection {
    let header: JSONObject
    let command: String
    let extras: [RunReport.Extra]
    /// The header fields that are shown elsewhere or in their own table.
    private static let separate: Set<String> = ["capabilities", "command", "skipped", "unchecked"]

    var markup: Markup {
        """
        <section id="again">
        <h2>Run it again</h2>
        <div class="command"><pre id="command" tabindex="0">\(command)</pre>
        <button type="button" data-copy="command">Copy</button></div>
        <dl class="header">\(fields)</dl>
        \(capabilities)
        \(extras.map { extra -> Markup in
            "<details class=\"extra\"><summary>\(extra.title)</summary><pre>\(extra.text)</pre></details>"
        })
        </section>
        """
    }

    private var fields: [Markup] {
        header.members.filter { !RunSection.separate.contains($0.key) }.map { field in
            "<div><dt>\(Format.words(field.key))</dt><dd>\(Format.value(field.value))</dd></div>"
        }
    }

    private var capabilities: Markup {
        guard let capabilities = header["capabilities"]?.objectValue, !capabilities.isEmpty else { return "" }
        let missing = capabilities.members.filter { $0.value != .bool(true) }
        let rows = capabilities.members.map { capability -> Markup in
            let text = capability.value == .bool(true) ? "✓ yes" : "no: \(Format.value(capability.value))"
            return "<tr><th scope=\"row\">\(Format.words(capability.key))</th><td>\(text)</td></tr>"
        }
        let count = capabilities.count - missing.count
        return """
            <details><summary>What this machine could do: \(count) of \(capabilities.count)</summary>
            <div class="scroll"><table>\(rows)</table></div></details>
            """
    }
}
