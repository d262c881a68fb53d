import Foundation
import Testing

@testable import Harness

/// Tests that a run keeps the evidence of an earlier one with the same name.
@Suite struct RunDirectoryTests {
    @Test func `a run replaces only one that passed`() throws {
        let results = NSTemporaryDirectory() + "mneme-results-\(UInt64.random(in: .min ... .max))"
        let failed = try RunDirectory.claim(results + "/run")
        try Data().write(to: URL(fileURLWithPath: failed + "/history.jsonl"))
        let passed = try RunDirectory.claim(results + "/run")
        #expect(passed == failed + "-2")
        try Data().write(to: URL(fileURLWithPath: passed + "/report.html"))
        try RunDirectory.markAsPassed(passed)
        #expect(try RunDirectory.claim(results + "/run") == passed)
        #expect(RunDirectory.files(below: results) == [failed + "/history.jsonl"])
        #expect(try RunDirectory.claim(results + "/run") == failed + "-3", "the second is in use")
        try RunDirectory.remove(results)
    }

    @Test func `the command that repeats a run quotes its paths`() {
        var options = RunOptions(workload: "set", faults: [], seed: 1, directory: "", executable: "", libraries: "")
        options.pathArguments = ["--mneme", "/Ada's builds/mneme"]
        #expect(options.commandLine.hasSuffix(#" --mneme '/Ada'\''s builds/mneme'"#))
    }
}
