import Testing

@testable import HTTPServer

/// The `Date` header of a response.
struct HTTPDateCacheTests {
    @Test func `the header has the format of the standard, and follows the clock`() {
        var dates = HTTPDateCache()
        #expect(dates.line(at: 784_111_777) == "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n")
        #expect(dates.line(at: 784_111_778) == "Date: Sun, 06 Nov 1994 08:49:38 GMT\r\n")
    }
}
