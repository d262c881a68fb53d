// The program that `record` builds with each release, and with the working tree and `Probe`.
//
// With a seed and a count, it prints that many commands of the build's `StoreWorkload`. Without arguments, it replays
// the log of each line of its input.

import Foundation
import StateMachine
import StoreSimulation

// The recorder also compiles this file with releases that have no such module, or name it `Store`.
#if canImport(MnemeStore)
import MnemeStore
#elseif canImport(Store)
import Store
#endif

/// Supplies `readAtAnyLevel` to the releases whose `read` works at every level. A store's own method takes precedence.
protocol ReleasedStore {}
extension MemoryStore: ReleasedStore {}
extension ReleasedStore where Self: MemoryStore {
    func readAtAnyLevel<Value>(_ body: (StoreReader) throws(StoreError) -> Value) throws(StoreError) -> Value {
        try read(body)
    }
}

struct Request: Decodable {
    var entries: [String]
    var overrides: [String: Bool]
}

struct Response: Encodable {
    /// It has no digests if apply failed.
    var log: RecordedLog
    var usedOverrides: Set<String> = []
    var failure: String?
}

/// Replaces the commands that this build could not have proposed with no-ops, so that the others keep their indexes.
func supportedEntries(of log: RecordedLog) -> [String] {
    var level: UInt16 = 0
    return zip(log.commands, log.entries).map { command, entry in
        if case .configuration(let raised) = command.kind {
            level = max(level, raised)
            return entry
        }
        // A command that cannot be decoded is of a later release.
        guard let envelope = try? CommandCodec.decode(command.command), envelope.featureLevel <= level else {
            return ""
        }
        return entry
    }
}

func respond(to request: Request) -> Response {
    var response = Response(log: RecordedLog(entries: request.entries, digests: []))
    #if PROBE
    Probe.overrides = request.overrides
    Probe.used = []
    let restarts = true
    #else
    response.log.entries = supportedEntries(of: response.log)
    let restarts = false
    #endif
    do { response.log.digests = try response.log.replay(withRestarts: restarts) } catch {
        response.failure = "\(error)"
    }
    #if PROBE
    response.usedOverrides = Probe.used
    #endif
    return response
}

func printWorkload(seed: UInt64, count: UInt64) {
    var workload = StoreWorkload(seed: seed)
    workload.contentWordsMax = 3
    workload.includesTables = true
    for number in 0..<count {
        #if FLEET
        workload.includesFleet = number > count / 2
        #endif
        print(Data(workload.nextBytes()).base64EncodedString())
    }
}

let numbers = CommandLine.arguments.compactMap { UInt64($0) }
if numbers.count == 2 {
    printWorkload(seed: numbers[0], count: numbers[1])
} else {
    while let line = readLine() {
        let response = respond(to: try JSONDecoder().decode(Request.self, from: Data(line.utf8)))
        try FileHandle.standardOutput.write(contentsOf: JSONEncoder().encode(response) + Data("\n".utf8))
    }
}
