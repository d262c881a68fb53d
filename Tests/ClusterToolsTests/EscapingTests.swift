import Client
import Foundation
import JSON
import Posix
import Randomness
import Testing

@testable import MCPRelay
@testable import Report
@testable import StateMachine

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
            import html, json, sqlite3, sys, tomllib, urllib.parse
            index = sqlite3.connect(':memory:')
            index.execute('CREATE VIRTUAL TABLE t USING fts5(a)')
            def matched(text, query):
                row = index.execute('INSERT INTO t VALUES (?)', [text + ' end']).lastrowid
                return index.execute('SELECT a FROM t(?) WHERE rowid = ?', [query, row]).fetchone()[0][:-4]
            for a in sys.argv[1:]: sys.stdout.buffer.write((\(expression)).encode() + b'\\0')
            """
        expectTexts(from: "python3", ["-X", "utf8", "-c", script] + inputs)
    }

    @Test(arguments: ["sh", "bash", "fish"]) func `shell words`(shell: String) {
        expectTexts(from: shell, ["-c", #"printf '%s\0' "# + texts.shellCommand])
    }

    @Test func `output for a terminal leaves a shell word as it is`() {
        for text in texts where text.utf8.last != 0x0a { #expect(text.shellWord.escapedLine == text.shellWord) }
    }

    @Test func `JSON strings`() { expectTexts(fromPython: "json.loads(a)", texts.map { JSONValue.string($0).text }) }

    @Test func `TOML strings`() {
        expectTexts(fromPython: "tomllib.loads('a = ' + a)['a']", texts.map(ServerEntry.quoted))
    }

    @Test func `HTML text`() {
        #expect(!texts.flatMap { Markup.escaped($0).utf8 }.contains { "<>\"'".utf8.contains($0) })
        expectTexts(fromPython: "html.unescape(a)", texts.map(Markup.escaped))
    }

    /// A query for all words of a text is valid, and finds that text.
    @Test func `FTS5 queries`() {
        let pairs = texts.map { text in
            let query = PhraseQuery(groups: WordQuery.phrases(text + " end").map { [$0] }, join: .all)
            return JSONValue.strings([text, query.expression]).text
        }
        expectTexts(fromPython: "matched(*json.loads(a))", pairs)
    }

    @Test func `paths and queries`() {
        expectTexts(fromPython: "urllib.parse.unquote_plus(a)", texts.map(QueryString.percentEncoded))
    }
}
