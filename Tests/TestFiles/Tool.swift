import Foundation

/// A failure to run an external program.
public struct ToolProblem: Error, CustomStringConvertible {
    public var description: String
}

/// Runs external programs with a timeout, for interoperability tests.
public struct Tool: Sendable {
    public var status: Int32
    public var output: String
    public var errors: String

    /// Runs a program to completion.
    /// - Parameters:
    ///   - input: The program's standard input, which is closed afterwards.
    ///   - seconds: The timeout. When it expires, the program is terminated and the status is 124.
    /// - Throws: `ToolProblem` if the program is not installed.
    public static func run(
        _ name: String, _ arguments: [String], input: String = "", seconds: Int = 30, in directory: String = "/tmp"
    ) async throws -> Tool {
        let folder = FileManager.default.temporaryDirectory.appending(path: "mneme-tool-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        // A failed removal only leaves files in the system's temporary directory.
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

/// A program that runs in the background until this object is released.
public final class RunningTool: Sendable {
    public let lines: AsyncStream<String>
    private let stopping: @Sendable () -> Void

    /// - Parameter seconds: The program is terminated after this time, regardless of the test's outcome.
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
            // Its standard input is closed too, which some of these programs wait for.
            withExtendedLifetime(input) { _ = kill(identifier, SIGTERM) }
        }
    }

    deinit { stopping() }

    /// Returns the number after the last colon of the first output line that contains `mark`.
    public func port(after mark: String) async throws -> Int {
        for await line in lines {
            guard line.contains(mark), let text = line.split(separator: ":").last, let port = Int(text) else {
                continue
            }
            return port
        }
        throw ToolProblem(description: "the program exited before printing '\(mark)'; is it installed?")
    }

    public func line(where holds: (String) -> Bool) async -> String? {
        for await line in lines where holds(line) { return line }
        return nil
    }
}
