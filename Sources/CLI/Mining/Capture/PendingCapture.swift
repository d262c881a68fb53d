import ClusterTools
import Foundation
import JSON
import Posix
import StoreAccess

/// A capture that has not reached its store. It is a file that exists from the start of an attempt until one succeeds.
package struct PendingCapture {
    /// The retries that one hook starts.
    private static let retriesMax = 3

    package let transcript: String
    /// The directory that decides the project.
    package let directory: String
    private let queue: String

    /// - Parameter queue: See `queue(for:)`.
    package init(_ transcript: String, in directory: String, queue: String) {
        self.transcript = transcript
        self.directory = directory
        self.queue = queue
    }

    /// Returns the name shared by the captures of one entry to one store. Only those may retry each other.
    package static func queue(for settings: [String]) -> String { JSONValue.strings(settings).text.fingerprint }

    private static var folder: String { DeliveryLog.directory + "/pending" }
    private var path: String { "\(Self.folder)/\(queue)-\(transcript.fingerprint)" }

    /// Returns the pending captures whose transcripts still exist, beginning with the oldest attempt.
    private static func all() throws -> [Self] {
        guard Files.exists(folder) else { return [] }
        var records: [JSONValue] = []
        for name in try Files.names(in: folder) where !name.hasPrefix(".") {
            // A capture may have finished since the listing.
            guard let content = FileManager.default.contents(atPath: "\(folder)/\(name)") else { continue }
            records.append(try JSONValue.parse(Array(content)))
        }
        return records.sorted { $0.string("at") < $1.string("at") }
            .map { Self($0.string("transcript"), in: $0.string("directory"), queue: $0.string("queue")) }
            .filter { Files.exists($0.transcript) }
    }

    /// Returns the other captures to try again along with this one.
    package func retries() throws -> [Self] {
        let others = try Self.all().filter { $0.queue == queue && $0.transcript != transcript }
        return Array(others.filter { Files.exists($0.directory) }.prefix(Self.retriesMax))
    }

    package func begin() throws(ToolError) {
        let record: JSONValue = [
            "at": .string(Now.text), "directory": .string(directory), "queue": .string(queue),
            "transcript": .string(transcript),
        ]
        try Files.makeDirectories(Self.folder)
        try Files.write(record.text, to: path)
    }

    package func finish() throws(ToolError) { try Files.remove(path) }
}
