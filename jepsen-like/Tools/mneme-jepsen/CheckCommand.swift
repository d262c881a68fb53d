import ArgumentParser
import ClusterTools
import Foundation
import Harness
import HistoryCheckers

/// `mneme-jepsen check`: judges a history that is in a file.
///
/// It chooses the judges for a history that does not say what it is.
struct CheckCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Judge a stored history again, also one written by others.",
        discussion: """
            Takes the JSON lines of this harness, EDN as other checkers write it (one map for each operation), and the
            plain log of register operations that histories of etcd come in. Without --workload, histories of others are
            judged as transactions over lists, sets or counters when that is what they hold, and else as registers, which
            held nil at first unless --initial says otherwise. What a missing part of the history may explain is unknown,
            not broken.
            """)

    @Argument(help: "Files.") var files: [String]
    @Option(help: "The workload whose judges to use. (default: what the file says)") var workload: String?
    @Option(help: "What the registers of others held at first, such as 0. (default: nil)") var initial: String?
    @Flag(help: "Print the history as EDN instead of judging it.") var edn = false

    func validate() throws {
        guard let initial else { return }
        do throws(HistoryError) { _ = try HistoryImport.value(initial) } catch {
            throw ValidationError("--initial: \(error)")
        }
    }

    func run() async throws {
        let initialValue = try initial.map { try HistoryImport.value($0) }
        var worst = Judgement.Result.valid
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
            let name = try workload ?? history.header["workload"]?.stringValue ?? Self.guess(history, file)
            let isForeign = history.header.isEmpty
            if initial != nil, !isForeign || name != "register" {
                throw ValidationError("\(file): --initial is for the registers of other harnesses")
            }
            let judges = HistoryJudges(workload: try Workloads.named(name))
            let judgements: [Judgement]
            if isForeign {
                judgements = judges.judgeForeign(history, initialValue: initialValue)
            } else {
                judgements = judges.judge(history.events).judgements
            }
            var result = judgements.overallResult
            // What only the run itself could see, such as crashes, is taken from its own verdicts.
            for stored in history.verdicts?.arrayValue ?? [] {
                let name = stored["name"]?.stringValue ?? ""
                let said = stored["result"]?.stringValue.flatMap(Judgement.Result.init) ?? .valid
                guard said != .valid, !judgements.contains(where: { $0.name == name }) else { continue }
                print("  \(name): \(said.rawValue), as the run itself said")
                if result != .invalid { result = said }
            }
            if !isForeign, history.verdicts == nil {
                print("  the run never came to its own verdicts: nobody looked at its nodes and faults")
                if result == .valid { result = .unknown }
            }
            print("\(file): \(result.rawValue) (\(name), \(history.events.count) events)")
            for judgement in judgements {
                for violation in judgement.violations { print("  \(judgement.name): BROKEN: \(violation.text)") }
                for doubt in judgement.doubts { print("  \(judgement.name): unknown: \(doubt.text)") }
            }
            if result == .invalid || worst == .valid { worst = result }
        }
        if worst == .invalid { throw ExitCode.broken }
        if worst == .unknown { throw ExitCode.undecided }
    }

    private static func guess(_ history: RunHistory, _ file: String) throws -> String {
        let events = history.events.filter { $0.process != Event.nemesis }
        let functions = Set(events.map(\.function))
        if functions.contains("txn") { return "list-append" }
        if functions.contains("add") {
            let answers = events.lazy.filter { $0.kind == .ok && $0.function == "read" }
            return answers.contains { $0.value.arrayValue != nil } ? "set" : "counter"
        }
        if let other = functions.subtracting(["read", "write", "cas"]).min() {
            throw ValidationError("\(file): no judge is known for \"\(other)\"; name one with --workload")
        }
        return "register"
    }
}
