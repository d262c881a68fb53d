import Testing

@testable import MnemeStore
@testable import StateMachine

/// The author and the scope that apply reads from a memory's metadata.
@Suite struct MetadataFieldsTests {
    @Test(arguments: ["a'}", "'}", "}", "a\\'}", "a\\nb'}", "a\n'}", "é'}", "a'}x", "a','scope':'team'}"])
    func `metadata that begins with its author is read like any other`(rest: String) {
        let text = ("{'agent_id':'" + rest).replacing("'", with: "\"")
        #expect(MetadataFields(metadata: text) == MetadataFields(metadata: " " + text))
    }
}
