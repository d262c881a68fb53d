import ClusterTools
import Foundation
import JSON
import Posix
import Synchronization

/// A `mneme mcp` process, driven the way an MCP client drives it: with one JSON message per line over two pipes.
public final class AgentProcess: Sendable {
    private static let readTimeoutMilliseconds: Int32 = 60_000

    public let child: ChildProcess
    private let input: Mutex<Int32>
    private let output: Int32
    private let unread = Mutex<[UInt8]>([])
    private let lastID = Atomic(0)
    /// Pipe I/O blocks, so it runs on this queue instead of the cooperative thread pool.
    private let queue = DispatchQueue(label: "agent")

    /// Returns the environment of a fresh user with the given home directory, overriding the harness's own Mneme
    /// settings.
    public static func environment(home: String) -> [String: String] {
        [
            "HOME": home, "XDG_DATA_HOME": "", "MNEME_ENDPOINTS": "", "AI_MEMORY_DB": "", "AI_MEMORY_AGENT_ID": "",
            "MNEME_EMBEDDINGS": "off", "MNEME_IDLE_SECONDS": "20",
        ]
    }

    /// Starts the process with pipes on its standard input and output.
    /// - Parameter log: The file that receives its standard error.
    public init(_ command: [String], environment: [String: String], log: String) throws {
        signal(SIGPIPE, SIG_IGN)
        var (down, up): ([Int32], [Int32]) = ([0, 0], [0, 0])
        guard pipe(&down) == 0, pipe(&up) == 0 else { throw HarnessError("cannot create a pipe") }
        defer { for end in [down[0], up[1]] { close(end) } }
        child = try ChildProcess(
            executable: command[0], arguments: Array(command.dropFirst()), outputPath: log, environment: environment,
            input: down[0], output: up[1])
        input = Mutex(down[1])
        output = up[0]
    }

    deinit {
        child.send(SIGKILL)
        closeInput()
        close(output)
    }

    public func closeInput() { _ = input.withLock { close(exchange(&$0, with: -1)) } }

    /// Writes raw bytes to the process. Write errors are ignored, because `receive` reports a process that has died.
    public func send(_ bytes: [UInt8]) async {
        await runOnQueue {
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = rest.withUnsafeBytes { write(self.input.withLock { $0 }, $0.baseAddress, $0.count) }
                if count < 0 { return }
                rest = rest.dropFirst(count)
            }
        }
    }

    /// Sends a JSON-RPC request and returns its id.
    @discardableResult public func send(_ method: String, _ parameters: JSONValue = [:]) async -> JSONValue {
        let id = JSONValue.integer(Int64(lastID.add(1, ordering: .relaxed).newValue))
        let message: JSONValue = ["id": id, "jsonrpc": "2.0", "method": .string(method), "params": parameters]
        await send(message.encoded() + [0x0a])
        return id
    }

    /// Reads the next JSON-RPC message.
    /// - Throws: If the output ends, nothing arrives for a minute, or the line is not JSON.
    public func receive() async throws -> JSONValue {
        guard let line = await runOnQueue({ self.unread.withLock { self.readLine(&$0) } }) else {
            throw HarnessError("process \(child.processID) exited or stopped responding", isFinding: true)
        }
        return try JSONValue.parse(line)
    }

    /// Calls the MCP tool `memory_<tool>` and returns its JSON result. Throws if the tool reports an error.
    @discardableResult public func call(_ tool: String, _ arguments: JSONValue = [:]) async throws -> JSONValue {
        let id = await send("tools/call", ["arguments": arguments, "name": .string("memory_" + tool)])
        let reply = try await receive()
        let text = reply["result"]?["content"]?.arrayValue?.first?["text"]?.stringValue
        guard let text, reply["id"] == id, reply["result"]?["isError"] == nil else {
            throw HarnessError(text ?? reply.text, isFinding: true)
        }
        return try JSONValue.parse(text)
    }

    private func readLine(_ unread: inout [UInt8]) -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            if let end = unread.firstIndex(of: 0x0a) {
                defer { unread.removeSubrange(...end) }
                return Array(unread[..<end])
            }
            var entry = pollfd(fd: output, events: Int16(POLLIN), revents: 0)
            let count = poll(&entry, 1, Self.readTimeoutMilliseconds) > 0 ? read(output, &buffer, buffer.count) : 0
            guard count > 0 else { return nil }
            unread += buffer[..<count]
        }
    }

    private func runOnQueue<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { done in queue.async { done.resume(returning: work()) } }
    }
}
