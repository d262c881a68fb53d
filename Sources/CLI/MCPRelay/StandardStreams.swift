// Lines from standard input and to standard output. Either may be a pipe, a socket, a file or a terminal, blocking or not.

import ClusterTools
import Foundation
import Posix

/// Cuts bytes into lines, and never keeps more of one than its limit.
struct LineCutter {
    enum Line: Equatable {
        case whole([UInt8])
        case tooLong
    }

    let bytesMax: Int
    private var begun: [UInt8]? = []

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Returns the lines that these bytes complete, without the blank ones.
    mutating func take(_ bytes: ArraySlice<UInt8>) -> [Line] {
        var lines = [Line]()
        var rest = bytes
        while true {
            let end = rest.firstIndex(of: 0x0a)
            begun?.append(contentsOf: rest[..<(end ?? rest.endIndex)])
            if begun?.count ?? 0 > bytesMax { begun = nil }
            guard let end else { return lines }
            if begun?.allSatisfy({ $0 == 0x20 || $0 == 0x09 || $0 == 0x0d }) != true {
                lines.append(begun.map { .whole($0) } ?? .tooLong)
            }
            (begun, rest) = ([], rest[(end + 1)...])
        }
    }
}

struct StandardStreams: Sendable {
    /// This is more than a node takes, so that the refusal of a large call can still carry its id.
    static let lineBytesMax = 16 << 20

    private let output: Int32
    private let writing = DispatchQueue(label: "mneme-output")

    /// From here on, whatever else prints in this process goes to standard error.
    init() {
        output = fcntl(1, F_DUPFD_CLOEXEC, 3)
        dup2(2, 1)
        Thread.detachNewThread { [output] in
            // Without events, `poll` returns only when the reader is gone. Then nobody is left to work for.
            Descriptor.wait(on: output, for: 0)
            _exit(0)
        }
    }

    /// Blocks until the input ends. A last line needs no line end.
    func readLines(_ take: (LineCutter.Line) -> Void) {
        var cutter = LineCutter(bytesMax: Self.lineBytesMax)
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = read(0, &buffer, buffer.count)
            if count < 0, errno == EINTR || errno == EAGAIN {
                Descriptor.wait(on: 0, for: POLLIN)
                continue
            }
            for line in cutter.take(count > 0 ? buffer[..<count] : [0x0a]) { take(line) }
            if count <= 0 { return }
        }
    }

    /// Returns when the line is written. A client that does not read holds up its own process and nothing else.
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
