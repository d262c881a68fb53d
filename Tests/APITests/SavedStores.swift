import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// The logs of clusters that served below `FeatureLevel.min`. `Fixtures/README.md` describes them.
struct SavedStores: Decodable {
    private struct Log: Decodable {
        var level: UInt16
        var commands: [Data]
    }

    private let logs: [String: Log]
    /// For each point at which the clusters could have stopped, how many commands each had applied.
    let interruptions: [[String: Int]]?

    init(_ name: String) throws {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        let file = try Data(contentsOf: folder.appendingPathComponent("Fixtures/\(name).json"))
        self = try JSONDecoder().decode(Self.self, from: file)
    }

    /// Returns the clusters after their upgrade. Their clocks show the time of the last command.
    /// - Parameter counts: One of `interruptions`. The default is the end of the logs.
    func upgraded(after counts: [String: Int] = [:]) async throws -> TestFleet {
        let fleet = try TestFleet(unjoined: logs.count, levels: logs.mapValues(\.level))
        for name in fleet.names { try await replay(name, count: counts[name], into: fleet[name].service) }
        let times = try logs.values.flatMap(\.commands).map { try CommandCodec.decode(Array($0)).timeNanoseconds }
        fleet.advance(seconds: ((times.max() ?? TestClock.start) - TestClock.start) / 1_000_000_000)
        return fleet
    }

    /// Applies a cluster's log to an empty store of that log's level, and then raises the level.
    func replay(_ name: String, count: Int? = nil, into service: LocalService) async throws {
        let log = try #require(logs[name])
        for command in log.commands.prefix(count ?? .max) {
            _ = try await service.submit(CommandCodec.decode(Array(command)), timeoutMilliseconds: 1_000)
        }
        if log.level < FeatureLevel.max { try service.raise(to: FeatureLevel.max) }
    }
}
