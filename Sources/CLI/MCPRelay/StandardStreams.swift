import ClusterTools
import Foundation
import MnemeThreads
import Posix

/// Splits a byte stream into lines, buffering at most `bytesMax` bytes of any line.
struct LineSplitter {
    enum Line: Equatable {
        case complete([UInt8])
        case tooLong
    }

    let bytesMax: Int
    private var partial: [UInt8]? = []

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Appends bytes and returns the lines that they complete, skipping lines that contain only whitespace.
    mutating func take(_ bytes: ArraySlice<UInt8>) -> [Line] {
        var lines = [Line]()
        var rest = bytes
        while true {
            let end = rest.firstIndex(of: 0x0a)
            partial?.append(contentsOf: rest[..<(end ?? rest.endIndex)])
            if partial?.count ?? 0 > bytesMax { partial = nil }
            guard let end else { return lines }
            if partial?.allSatisfy({ $0 == 0x20 || $0 == 0x09 || $0 == 0x0d }) != true {
                lines.append(partial.map { .complete($0) } ?? .tooLong)
            }
            partial = []
            rest = rest[(end + 1)...]
        }
    }
}

/// Reads lines from standard input and writes lines to standard output. Either stream may be a pipe, a socket, a file
/// or a terminal, and blocking or non-blocking.
struct StandardStreams: Sendable {
    /// Larger than a node's message limit, so that an oversized call can still be parsed and its error can carry the
    /// request ID.
    static let lineBytesMax = 16 << 20

    private let output: Int32
    private let writing = DispatchQueue(label: "mneme-output")

    /// Takes over standard output. Anything else that this process prints afterwards goes to standard error.
    init() {
        output = fcntl(1, F_DUPFD_CLOEXEC, 3)
        dup2(2, 1)
    }

    /// Makes the process exit when the client closes the output.
    func exitWhenClosed() throws(ThreadStartError) {
        try SystemThread.start("mneme-hangup") { [output] in
            // With no events requested, `poll` returns only when the reader has closed its end.
            Descriptor.wait(on: output, for: 0)
            _exit(0)
        }
    }

    /// Passes each input line to `take`, blocking until the input ends. The last line needs no line ending.
    func readLines(_ take: (LineSplitter.Line) -> Void) {
        var splitter = LineSplitter(bytesMax: Self.lineBytesMax)
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = read(0, &buffer, buffer.count)
            if count < 0, errno == EINTR || errno == EAGAIN {
                Descriptor.wait(on: 0, for: POLLIN)
                continue
            }
            for line in splitter.take(count > 0 ? buffer[..<count] : [0x0a]) { take(line) }
            if count <= 0 { return }
        }
    }

    /// Writes a line and returns when it is written. A client that does not read blocks only its own relay process.
    func send(_ message: [UInt8]) async {
        await withCheckedContinuation { done in
            writing.async {
                writeAll(message + [0x0a])
                done.resume()
            }
        }
    }

    private func writeAll(_ bytes: [UInt8]) {
        guard let code = Descriptor.write(bytes, to: output) else { return }
        if code == EPIPE { _exit(0) }
        Console.error("mneme: cannot write to standard output: \(SystemText.error(code))")
        _exit(1)
    }
}
