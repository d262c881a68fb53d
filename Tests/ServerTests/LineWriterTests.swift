import Foundation
import MnemeThreads
import Synchronization
import Testing

@testable import Server

/// Logging to a pipe whose reader stalls and later resumes.
@Suite(.timeLimit(.minutes(1))) struct LineWriterTests {
    @Test func `every line is either written in order or counted, and the gap is reported`() {
        let pipe = Pipe()
        let writer = LineWriter(descriptor: pipe.fileHandleForWriting.fileDescriptor, waitingBytesMax: 10_000)
        let padding = String(repeating: "x", count: 1_000)
        for number in 0..<2_000 { writer.write("\(number) \(padding)\n") }
        #expect(writer.droppedLines > 0)
        Thread.detachNewThread {
            writer.drain(until: .now() + .seconds(30))
            pipe.fileHandleForWriting.closeFile()
        }
        let text = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        let lines: [[Substring]] = text.split(separator: "\n").map { $0.split(separator: " ") }
        let written: [Int] = lines.compactMap { Int($0[0]) }
        let reported: Int = lines.compactMap { Int($0[1]) }.reduce(0, +)
        #expect(written == written.sorted())
        #expect(reported == Int(writer.droppedLines))
        #expect(written.count + reported == 2_000)
    }

    @Test func `lines are kept until the thread can start`() throws {
        let pipe = Pipe()
        let isAtLimit = Mutex(true)
        let writer = LineWriter(descriptor: pipe.fileHandleForWriting.fileDescriptor) {
            (name, body) throws(ThreadStartError) in
            if isAtLimit.withLock({ $0 }) { throw ThreadStartError(name: name, errorNumber: EAGAIN) }
            try SystemThread.start(name, body)
        }
        writer.write("first\n")
        isAtLimit.withLock { $0 = false }
        writer.write("second\n")
        writer.drain(until: .now() + 30)
        try pipe.fileHandleForWriting.close()
        #expect(try pipe.fileHandleForReading.readToEnd() == Data("first\nsecond\n".utf8))
    }
}
