import Simulator
import Testing

@testable import Raft

/// The run history is durable, bounded and sufficient to detect an older copy of a data directory.
@Suite struct RunHistoryTests {
    private func begin(_ disk: MemoryDisk, _ mark: UInt64) throws -> RunHistory {
        try RunHistory.begin(disk: disk) { mark }
    }

    @Test func `each start gets the next number and its own mark, even after power cuts`() throws {
        let disk = MemoryDisk()
        for number in 1...5 as ClosedRange<UInt64> {
            let history = try begin(disk, number * 11)
            #expect(history.current == RunMark(number: number, mark: number * 11))
            for earlier in 1...number {
                #expect(history.descends(from: RunMark(number: earlier, mark: earlier * 11)))
            }
            disk.powerLoss(.lost)
        }
    }

    @Test func `a restored copy does not descend from runs after the copy was made`() throws {
        let disk = MemoryDisk()
        _ = try begin(disk, 1)
        let copy = disk.copy()
        let second = try begin(disk, 2)
        let third = try begin(disk, 3)
        disk.restore(copy)
        let restored = try begin(disk, 4)
        #expect(restored.current.number == 2)
        #expect(restored.descends(from: RunMark(number: 1, mark: 1)))
        #expect(restored.descends(from: .none))
        #expect(!restored.descends(from: second.current))
        #expect(!restored.descends(from: third.current))
        // Nor does the original descend from the copy's run, in case both are in use.
        #expect(!third.descends(from: restored.current))
    }

    @Test func `an interrupted start loses no earlier run and no mark that it returned`() throws {
        for operation in 0..<12 {
            let disk = MemoryDisk()
            _ = try begin(disk, 1)
            disk.inject(DiskFault(.powerLoss, after: operation))
            var started: RunHistory?
            do { started = try begin(disk, 2) } catch { started = nil }
            disk.powerLoss(.torn(seed: UInt64(operation)))
            let next = try begin(disk, 3)
            #expect(next.descends(from: RunMark(number: 1, mark: 1)))
            if let started { #expect(next.descends(from: started.current)) }
        }
    }

    @Test func `the oldest runs are dropped, and any mark for a dropped run is accepted`() throws {
        let disk = MemoryDisk()
        try MarkFile.write(RunHistory.name, [1] + (1...UInt64(RunHistory.runsMax + 2)), disk: disk)
        let history = try begin(disk, UInt64(RunHistory.runsMax + 3))
        #expect(history.current.number == UInt64(RunHistory.runsMax + 3))
        #expect(history.descends(from: RunMark(number: 3, mark: 99)))
        #expect(!history.descends(from: RunMark(number: 4, mark: 99)))
        #expect(history.descends(from: RunMark(number: 4, mark: 4)))
    }

    @Test func `every flipped bit is reported with the file name and recovery advice`() throws {
        let disk = MemoryDisk()
        _ = try begin(disk, 1)
        let size = try #require(disk.content(of: "run-marks")?.count)
        for byte in 0..<size {
            disk.flipBit(in: "run-marks", atByte: byte, bit: byte)
            let error = #expect(throws: DiskError.self) { try self.begin(disk, 2) }
            #expect(error?.description.contains("run-marks") == true)
            #expect(error?.description.contains("mneme recover --from-peers") == true)
            disk.flipBit(in: "run-marks", atByte: byte, bit: byte)
        }
    }

    @Test func `peer runs are recorded per incarnation, never regress and survive restarts`() throws {
        let disk = MemoryDisk()
        var marks = try PeerMarks.read(disk: disk)
        let node = NodeID(3)
        let news = [
            marks.recordRun(Self.run(3, 7, 2, 20), finding: []),
            marks.recordRun(Self.run(3, 7, 1, 10), finding: []),
            marks.recordRun(KnownRun(node: node, incarnation: 7, run: .none), finding: []),
            marks.recordRun(Self.run(3, 8, 1, 30), finding: []),
            marks.recordRun(Self.run(1, 9, 5, 50), finding: []),
            marks.recordRun(Self.run(1, 9, 5, 50), finding: [RunMark(number: 5, mark: 50)]),
        ]
        #expect(news == [true, false, false, true, true, false])
        try marks.write(disk: disk)
        disk.powerLoss(.lost)
        let again = try PeerMarks.read(disk: disk)
        #expect(again == marks)
        #expect(again.runs(of: node, incarnation: 7) == [RunMark(number: 2, mark: 20)])
        #expect(again.runs(of: node, incarnation: 9) == [])
        for id in 10..<UInt64(10 + 2 * PeerMarks.runsMax) { _ = marks.recordRun(Self.run(id, 1, 1, 1), finding: []) }
        #expect(marks.items.count == PeerMarks.runsMax)
    }

    private static func run(_ node: UInt64, _ incarnation: UInt64, _ number: UInt64, _ mark: UInt64) -> KnownRun {
        KnownRun(node: NodeID(node), incarnation: incarnation, run: RunMark(number: number, mark: mark))
    }

    @Test func `runs reported by other nodes are required until found, along with runs seen directly`() throws {
        var marks = PeerMarks()
        let (copy, real) = (Self.run(3, 7, 44, 1), Self.run(3, 7, 3, 2))
        var isNews = marks.recordRun(copy, finding: [])
        #expect(marks.merge([real, copy, Self.run(4, 9, 1, 5)]) == [real, Self.run(4, 9, 1, 5)])
        #expect(marks.runs(of: NodeID(3), incarnation: 7) == [copy.run, real.run])
        // A run that was not checked when the copy's next run connected is still required.
        isNews = marks.recordRun(Self.run(3, 7, 45, 6), finding: [copy.run]) && isNews
        #expect(marks.runs(of: NodeID(3), incarnation: 7) == [real.run, RunMark(number: 45, mark: 6)])
        // Once a directory has all required runs, only its latest is required, even if superseded runs are reported
        // again.
        isNews = marks.recordRun(Self.run(4, 9, 2, 8), finding: [RunMark(number: 1, mark: 5)]) && isNews
        #expect(isNews)
        #expect(marks.merge([Self.run(4, 9, 1, 5)]) == [])
        #expect(marks.runs(of: NodeID(4), incarnation: 9) == [RunMark(number: 2, mark: 8)])
        for number in 50..<60 as Range<UInt64> { _ = marks.merge([Self.run(4, 9, number, number)]) }
        #expect(marks.runs(of: NodeID(4), incarnation: 9).count == PeerMarks.runsOfDirectoryMax)
    }
}
