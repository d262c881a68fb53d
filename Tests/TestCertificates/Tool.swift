// Programs of other people, run with a deadline: what they think of us is what counts.

import Foundation

public struct ToolProblem: Error, CustomStringConvertible {
    public var description: String
}

public struct Tool: Sendable {
    public var status: Int32
    public var output: String
    public var errors: String

    /// Runs a program to its end.
    /// - Parameters:
    ///   - input: what it reads; then its standard input ends.
    ///   - seconds: it is ended after this long, and the status is 124.
    /// - Throws: `ToolProblem` when it is not installed.
    public static func run(
        _ name: String, _ arguments: [String], input: String = "", seconds: Int = 30, in directory: String = "/tmp"
    ) async throws -> Tool {
        let folder = FileManager.default.temporaryDirectory.appending(path: "mneme-tool-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        // What cannot be removed is in the system's directory for such things.
        defer { try? FileManager.default.removeItem(at: folder) }
        let files = ["in", "out", "err"].map { folder.appending(path: $0) }
        for (file, text) in zip(files, [input, "", ""]) { try Data(text.utf8).write(to: file) }
        let process = process(name, arguments, seconds, directory)
        process.standardInput = try FileHandle(forReadingFrom: files[0])
        process.standardOutput = try FileHandle(forWritingTo: files[1])
        process.standardError = try FileHandle(forWritingTo: files[2])
        let status = try await withCheckedThrowingContinuation { (ended: CheckedContinuation<Int32, any Error>) in
            process.terminationHandler = { ended.resume(returning: $0.terminationStatus) }
            do { try process.run() } catch { ended.resume(throwing: error) }
        }
        let texts = try files.map { String(decoding: try Data(contentsOf: $0), as: UTF8.self) }
        guard status != 127 else { throw missing(name) }
        return Tool(status: status, output: texts[1], errors: texts[2])
    }

    static func missing(_ name: String) -> ToolProblem {
        ToolProblem(description: "'\(name)' is not installed; `make test` installs it on Debian")
    }

    static func process(_ name: String, _ arguments: [String], _ seconds: Int, _ directory: String) -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
        process.arguments = ["timeout", "-k", "2", "\(seconds)", name] + arguments
        process.currentDirectoryURL = URL(fileURLWithPath: directory)
        return process
    }
}

/// A program that serves until it is told to end.
public final class RunningTool: Sendable {
    public let lines: AsyncStream<String>
    private let stopping: @Sendable () -> Void

    /// - Parameter seconds: it is ended after this long, whatever happens to the test.
    public init(_ name: String, _ arguments: [String], seconds: Int = 60, in directory: String = "/tmp") throws {
        let process = Tool.process(name, arguments, seconds, directory)
        let (pipe, input) = (Pipe(), Pipe())
        let (lines, line) = AsyncStream.makeStream(of: String.self)
        self.lines = lines
        process.standardOutput = pipe
        process.standardInput = input
        process.standardError = FileHandle.nullDevice
        try process.run()
        let reader = Thread {
            var rest = Data()
            while true {
                let data = pipe.fileHandleForReading.availableData
                if data.isEmpty { break }
                rest += data
                while let end = rest.firstIndex(of: 0x0a) {
                    line.yield(String(decoding: rest[..<end], as: UTF8.self))
                    rest = Data(rest[(end + 1)...])
                }
            }
            line.finish()
        }
        reader.start()
        let identifier = process.processIdentifier
        stopping = {
            // Its input ends too, which is what some of these programs wait for.
            withExtendedLifetime(input) { _ = kill(identifier, SIGTERM) }
        }
    }

    deinit { stopping() }

    /// The number behind the last colon of the first line that has `mark`.
    public func port(after mark: String) async throws -> Int {
        for await line in lines {
            guard line.contains(mark), let text = line.split(separator: ":").last, let port = Int(text) else {
                continue
            }
            return port
        }
        throw ToolProblem(description: "it ended before it said '\(mark)'; is it installed?")
    }

    public func line(where holds: (String) -> Bool) async -> String? {
        for await line in lines where holds(line) { return line }
        return nil
    }
}
