import Foundation
import JSON
import Posix
import Projects
import StoreAccess
import TextFormats

/// A capture that has not reached its store. It is a file that exists from the start of an attempt until one succeeds.
///
/// A retry sends what the failed attempt would have sent, to the same store and project.
package struct PendingCapture {
    /// The retries that one hook starts.
    private static let retriesMax = 3

    private let transcript: String
    private let queue: String

    /// - Parameter queue: See `queue(for:)`.
    package init(_ transcript: String, queue: String) {
        self.transcript = transcript
        self.queue = queue
    }

    /// Returns the name shared by the captures of one entry to one store. Only those may retry each other.
    package static func queue(for settings: [String]) -> String { JSONValue.strings(settings).text.fingerprint }

    /// Returns where a transcript is now, because Codex moves that of an archived session.
    package static func location(of transcript: String) -> String {
        guard !Files.exists(transcript), let folder = transcript.ranges(of: "/sessions/").last else {
            return transcript
        }
        return transcript[..<folder.lowerBound] + "/archived_sessions/" + Files.name(transcript)
    }

    private static var folder: String { DeliveryLog.directory + "/pending" }
    private var path: String { "\(Self.folder)/\(queue)-\(transcript.fingerprint)" }

    private static func record(at path: String) -> JSONValue? {
        // A damaged file is like one whose capture has finished.
        FileManager.default.contents(atPath: path).flatMap { try? JSONValue.parse(Array($0)) }
    }

    /// Returns the other captures to try again, beginning with the oldest attempt. It removes those without a transcript.
    package func retries() throws -> [(transcript: String, directory: String)] {
        guard Files.exists(Self.folder) else { return [] }
        var records: [JSONValue] = []
        for name in try Files.names(in: Self.folder) where name.hasPrefix(queue) && name != Files.name(path) {
            guard let record = Self.record(at: "\(Self.folder)/\(name)") else { continue }
            if !Files.exists(Self.location(of: record.string("transcript"))) {
                unlink("\(Self.folder)/\(name)")
            } else if Files.exists(record.string("directory")) {
                records.append(record)
            }
        }
        return records.sorted { $0.string("tried_at") < $1.string("tried_at") }.prefix(Self.retriesMax)
            .map { ($0.string("transcript"), $0.string("directory")) }
    }

    /// Notes a first attempt in the working directory.
    package func begin() throws(ToolError) {
        try save([
            "directory": .string(FileManager.default.currentDirectoryPath), "project": Self.project,
            "transcript": .string(transcript), "until": .string(Now.text),
        ])
    }

    /// Notes a retry.
    /// - Returns: The time of the first attempt, or nil if the capture has finished or its directory has another project.
    package func resume() throws(ToolError) -> Instant? {
        guard let record = Self.record(at: path) else { return nil }
        try save(record)
        return record["project"] == Self.project ? record.time("until") : nil
    }

    package func finish() throws(ToolError) { try Files.remove(path) }

    private static var project: JSONValue { .nullable(Checkout().identity?.address) }

    private func save(_ record: JSONValue) throws(ToolError) {
        try Files.makeDirectories(Self.folder)
        try Files.write(record.adding("tried_at", .string(Now.text)).text, to: path)
    }
}
