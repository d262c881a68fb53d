import Testing
import TextFormats

/// The exact output of the metrics writer.
@Suite struct PrometheusTextTests {
    @Test func `names get the prefix, and samples the common labels before their own`() {
        var text = PrometheusText(prefix: "p_", labels: [("node", "1")])
        text.metric("total", .counter, "A count.", 3)
        text.metric("age", .gauge, "An age.", Int?.none)
        text.sample("age", labels: [("name", "a\"\\\n")], 2.0)
        let expected = #"""
            # HELP p_total A count.
            # TYPE p_total counter
            p_total{node="1"} 3
            # HELP p_age An age.
            # TYPE p_age gauge
            p_age{node="1",name="a\"\\\n"} 2.0

            """#
        #expect(text.string == expected)
    }
}
