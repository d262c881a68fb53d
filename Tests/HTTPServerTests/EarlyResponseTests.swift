import Testing

@testable import HTTPServer
@testable import TestSupport

/// Responses that lack the API's headers, which released clients therefore recognize by their text.
struct EarlyResponseTests {
    @Test func `early responses begin with the text that released clients match`() {
        #expect(APIResponse.malformed.text.hasPrefix("the request is not valid HTTP/1.1, or its head"))
        #expect(APIResponse.overMemoryBudget.text.hasPrefix(#"{"error":"too many large requests and answers"#))
    }
}
