import Client
import Foundation
import JSON
import Posix
import Randomness
import Testing

/// Random Unicode passes through each escaping function and a real reader, and comes back with the same bytes.
@Suite struct EscapingTests {
    private static let pieces: [Unicode.Scalar] =
        Array("'\"\\$`;&|<>*?#%+!~ =/\n\r\ta0é\u{1}\u{7f}\u{85}\u{301}\u{200d}\u{202e}\u{600}\u{fe0f}😀".unicodeScalars)

    private let texts: [String] = {
        var rng = SplitMix64(seed: 125, stream: "escaping")
        return (0..<300).map { count in
            let scalars = (0..<count % 12).map { _ in
                rng.chance(1, of: 8)
                    ? Unicode.Scalar(UInt32.random(in: 1..<0x2_0000, using: &rng)) ?? "x" : rng.pick(pieces)
            }
            return String(String.UnicodeScalarView(scalars))
        }
    }()

    /// Expects a program to print each text, followed by a NUL.
    private func expectTexts(from program: String, _ arguments: [String]) {
        #expect(CommandCapture.output(of: program, arguments, bytesMax: 1 << 20) == texts.flatMap { $0.utf8 + [0] })
    }

    private func expectTexts(fromPython expression: String, _ inputs: [String]) {
        let script = """
            import json, sys, urllib.parse
            for a in sys.argv[1:]: sys.stdout.buffer.write((\(expression)).encode() + b'\\0')
            """
        expectTexts(from: "python3", ["-X", "utf8", "-c", script] + inputs)
    }

    @Test(arguments: ["sh", "bash"]) func `shell words`(shell: String) {
        expectTexts(from: shell, ["-c", #"printf '%s\0' "# + texts.shellCommand])
    }

    @Test func `output for a terminal leaves a shell word as it is`() {
        for text in texts where text.utf8.last != 0x0a { #expect(text.shellWord.escapedLine == text.shellWord) }
    }

    @Test func `JSON strings`() { expectTexts(fromPython: "json.loads(a)", texts.map { JSONValue.string($0).text }) }

    @Test func `paths and queries`() {
        expectTexts(fromPython: "urllib.parse.unquote_plus(a)", texts.map(QueryString.percentEncoded))
    }
}
