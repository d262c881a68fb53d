import JSON
import Testing

/// The escaping of control characters in output.
@Suite struct EscapingTests {
    @Test func `control characters are escaped, and other text is unchanged`() {
        let text = "a\u{1b}[2J\r\n\t\u{7f}\u{9b}\u{2028}\u{202e}\u{2066}\u{301}"
        #expect(text.escapedLine == #"a\u001b[2J\r\n\t\u007f\u009b\u2028\u202e\u2066"# + "\u{301}")
        #expect(text.escapedBlock == #"a\u001b[2J\r"# + "\n\t" + #"\u007f\u009b\u2028\u202e\u2066"# + "\u{301}")
        #expect(text.escapedLine.escapedLine == text.escapedLine)
        for plain in ["", #"C:\new "é" שלום 👩‍💻"#] { #expect(plain.escapedLine == plain) }
    }

    @Test func `escaped JSON parses to the same value, and canonical JSON is not escaped`() throws {
        let text = (0..<0x2100).compactMap { Unicode.Scalar(UInt32($0)) }.map { "\\" + String($0) }.joined()
        let value = JSONValue.object(JSONObject([(text, .string(text))]))
        #expect(try JSONValue.parse(value.text.escapedLine).encoded() == value.encoded())
        #expect(JSONValue.string("\u{9b}").text == "\"\u{9b}\"")
    }
}
