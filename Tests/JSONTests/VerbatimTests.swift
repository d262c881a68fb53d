import Testing

@testable import JSON

/// Members that are kept as their source text follow the same grammar as those that are parsed.
@Suite struct VerbatimTests {
    @Test func `random token sequences are accepted exactly if the parser accepts them`() {
        let tokens = [
            "[", "[", "]", "]", "{", "}", ",", ":", " ", "1", "-", ".5", "0", "true", "nul", "\"", "\"é\"", "\\", "\n",
            #"{"k":"#, #""\u00e9\n""#, #""\x""#, #""\u12""#,
        ]
        var (state, accepted) = (UInt64(7), 0)
        func next(below bound: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % bound
        }
        func member(_ bytes: [UInt8], _ verbatim: JSONValue.Verbatim?) -> JSONValue? {
            do { return try JSONValue.parse(bytes, verbatim: verbatim)["v"] } catch { return nil }
        }
        for _ in 0..<30_000 {
            let text = (0...next(below: 6)).map { _ in tokens[next(below: tokens.count)] }.joined()
            let bytes = Array("{\"v\":\(text)}".utf8)
            let source = member(bytes, .init(key: "v", depth: 0))?.stringValue
            #expect(
                source.map { member(Array("{\"v\":\($0)}".utf8), nil) } == member(bytes, nil).map(Optional.some),
                "\(text)")
            if source != nil { accepted += 1 }
        }
        #expect(accepted > 1_000)
    }
}
