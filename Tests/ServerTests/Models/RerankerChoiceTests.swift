import Testing

@testable import Operations
@testable import Server

/// When a node reranks a recall that does not say.
struct RerankerChoiceTests {
    @Test func `a node reranks by default only if its operator has configured that`() {
        func isDefault(_ use: RerankerChoice.Use? = nil, _ change: (inout RerankerChoice) -> Void = { _ in }) -> Bool? {
            var choice = RerankerChoice()
            change(&choice)
            return choice.isDefault(for: use)
        }
        #expect(isDefault() == nil)
        #expect(isDefault(.on) == true)
        #expect(isDefault { $0.directory = "model" } == true)
        #expect(isDefault { $0.options.candidates = 5 } == true)
        #expect(isDefault { $0.options.isOptional = false } == true)
        #expect(isDefault(.request) { $0.options.candidates = 5 } == false)
    }
}
