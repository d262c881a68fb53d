import ArgumentParser
import ClusterTools
import Foundation
import Harness
import HistoryCheckers
import JSON
import Report

/// `mneme-jepsen check`: checks histories that are stored in files.
///
/// If a history does not name its workload, the checkers are inferred from its operations.
struct CheckCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check a stored history, including one from another harness.",
        discussion: """
            Accepts this harness's JSON lines, EDN as other checkers write it (one map per operation), and the plain
            register log in which etcd histories are published. Without --workload, a history from another harness is
            checked as list-append transactions, sets or counters if it contains those operations, and otherwise as
            registers. Registers start as nil unless --initial is given. An anomaly that a missing part of the history
            could explain is reported as unknown, not as a violation.
            """)

    @Argument(help: "History files.") var files: [String]
    @Option(help: "Workload whose checkers to use. (default: the one named in the file)") var workload: String?
    @Option(help: "Initial value of the registers in a history from another harness, such as 0. (default: nil)")
    var initial: String?
    @Flag(help: "Print the history as EDN instead of checking it.") var edn = false

    func validate() throws {
        guard let initial else { return }
        do throws(HistoryError) { _ = try HistoryImport.value(initial) } catch {
            throw ValidationError("--initial: \(error)")
        }
    }

    func run() async throws {
        let initialValue = try initial.map { try HistoryImport.value($0) }
        var worst = CheckResult.Validity.valid
        for file in files {
            guard let bytes = FileManager.default.contents(atPath: file) else {
                throw ValidationError("cannot read \(file)")
            }
            let history: RunHistory
            do throws(HistoryError) { history = try HistoryImport.read([UInt8](bytes)) } catch {
                throw ValidationError("\(file): \(error)")
            }
            if edn {
                FileHandle.standardOutput.write(Data(history.edn()))
                continue
            }
            let name = try workload ?? history.header["workload"]?.stringValue ?? Self.inferWorkload(history, file)
            let isForeign = history.header.isEmpty
            if initial != nil, !isForeign || name != "register" {
                throw ValidationError("\(file): --initial applies only to register histories from other harnesses")
            }
            let checkers = CheckerSuite(workload: try Workloads.named(name))
            let judgements: [CheckResult]
            if isForeign {
                judgements = checkers.checkForeign(history, initialValue: initialValue)
            } else {
                judgements = checkers.check(history.events).judgements
            }
            var result = judgements.overallValidity
            // Results that only the live run could produce, such as crashes, are taken from those stored in the file.
            for stored in history.results?.arrayValue ?? [] {
                let name = stored["name"]?.stringValue ?? ""
                let recorded = stored["result"]?.stringValue.flatMap(CheckResult.Validity.init) ?? .valid
                guard recorded != .valid, !judgements.contains(where: { $0.name == name }) else { continue }
                print("  \(name): \(recorded.rawValue), as recorded by the run")
                if result != .invalid { result = recorded }
            }
            if !isForeign, history.results == nil {
                print("  the run did not record its results, so its nodes and faults were not checked")
                if result == .valid { result = .unknown }
            }
            print("\(file): \(result.rawValue) (\(name), \(history.events.count) events)")
            for line in TerminalReport(history: history, judgements: judgements).findingLines(countMax: .max) {
                print("  \(line)".escapedBlock)
            }
            if result == .invalid || worst == .valid { worst = result }
        }
        if worst == .invalid { throw ExitCode.broken }
        if worst == .unknown { throw ExitCode.undecided }
    }

    private static func inferWorkload(_ history: RunHistory, _ file: String) throws -> String {
        let events = history.events.filter { $0.process != Event.nemesis }
        let functions = Set(events.map(\.function))
        if functions.contains("txn") { return "list-append" }
        if functions.contains("add") {
            let reads = events.lazy.filter { $0.kind == .ok && $0.function == "read" }
            return reads.contains { $0.value.arrayValue != nil } ? "set" : "counter"
        }
        if let other = functions.subtracting(["read", "write", "cas"]).min() {
            throw ValidationError("\(file): no checker is known for \"\(other)\"; choose one with --workload")
        }
        return "register"
    }
}
