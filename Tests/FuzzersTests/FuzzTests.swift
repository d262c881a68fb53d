import Fuzzers
import Testing

/// Runs each fuzzer on thousands of inputs in every test run. `make fuzz` runs a million inputs through each.
@Suite struct FuzzTests {
    @Test func `fuzzed command bytes are either rejected or decoded exactly`() async {
        var fuzzer = CommandFuzzer(seed: 3)
        let report = await fuzzer.run(seed: 3, numbers: 1...20_000)
        #expect(report.failures.isEmpty, "\(report.failures)")
        #expect(report.attempts == 20_000)
    }

    @Test func `fuzzed query text is never interpreted as full-text syntax`() async throws {
        var fuzzer = try QueryFuzzer(seed: 3)
        let report = await fuzzer.run(seed: 3, numbers: 1...3_000)
        #expect(report.failures.isEmpty, "\(report.failures)")
        #expect(report.attempts == 3_000)
    }

    @Test func `fuzzed requests get responses that follow the API contract on every route`() async throws {
        var fuzzer = try BodyFuzzer()
        let report = await fuzzer.run(seed: 3, numbers: 1...6_000)
        #expect(report.failures.isEmpty, "\(report.failures)")
        #expect(report.attempts == 6_000)
    }
}
