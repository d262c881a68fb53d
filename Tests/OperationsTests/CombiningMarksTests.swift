import Operations
import Testing

/// The limit holds wherever a run begins, although only some scalars are looked at.
@Suite struct CombiningMarksTests {
    @Test(arguments: ["\u{301}", "\u{F73}", "\u{FF9E}", "\u{E0041}", "\u{1D165}"], ["a", "語"])
    func `a run is measured exactly at any position`(mark: String, letter: String) {
        let allowed = String(repeating: mark, count: CombiningMarks.inRowMax)
        for count in [0, 1, 2, 3, 666, 667, 668, 1_000, 2_000, 2_001, 2_002, 2_003] {
            let start = String(repeating: letter, count: count)
            #expect(CombiningMarks.problem(inText: start + allowed + letter + allowed, named: "text") == nil)
            #expect(CombiningMarks.problem(inText: start + allowed + mark, named: "text") != nil)
            #expect(CombiningMarks.problem(inText: start + allowed + mark + start, named: "text") != nil)
        }
    }
}
