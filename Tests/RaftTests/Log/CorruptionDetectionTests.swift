import Testing

@testable import Raft
@testable import Simulator

/// Tests corruption in `meta` and in the unused tail of a segment, and that every entry point detects a corrupt record.
@Suite("Corruption outside records and at every entry point")
struct CorruptionDetectionTests {
    /// Returns a disk with several segments of several batches each.
    private func filledDisk() throws -> MemoryDisk {
        let disk = MemoryDisk()
        let log = try makeLog(on: disk, count: 60, bytes: 120)
        try #require(log.segmentCount >= 3)
        log.close()
        return disk
    }

    @Test("bug 67: any flipped bit or wrong length of the meta file is rejected by name")
    func everyMetaFlip() throws {
        let disk = try filledDisk()
        let before = try contents(disk)
        let good = try #require(before["meta"])
        for offset in good.indices {
            for bit in 0..<8 {
                disk.flipBit(in: "meta", atByte: offset, bit: bit)
                let opened = logError { () throws(LogError) in _ = try reopen(disk) }
                let read = logError { () throws(LogError) in
                    _ = try LogIdentity.readOrCreate(
                        disk: disk, clusterID: testIdentity.clusterID, nodeID: testIdentity.nodeID, random: { 4 })
                }
                for error in [opened, read] {
                    switch error {
                    case .corrupt("meta", 0, nil, _): break
                    case .unsupportedVersion("meta", _, _): #expect((8..<12).contains(offset))
                    default: Issue.record("byte \(offset), bit \(bit): \(String(describing: error))")
                    }
                }
                disk.setContent(of: "meta", to: good)
            }
        }
        for count in [0, 1, 63, 65] {
            disk.setContent(of: "meta", to: Array((good + [0]).prefix(count)))
            guard case .corrupt("meta", 0, nil, _) = logError({ () throws(LogError) in _ = try reopen(disk) }) else {
                Issue.record("a meta file of \(count) bytes was accepted")
                return
            }
        }
        disk.setContent(of: "meta", to: good)
        #expect(try contents(disk) == before)
    }

    @Test("a flipped bit after the last record is rejected or zeroed, and no entry is lost")
    func flipInUnusedTail() throws {
        let disk = try filledDisk()
        let name = try lastSegment(disk)
        let good = try #require(disk.content(of: name))
        let used = try usedBytes(disk)
        var wiped = 0
        var refused = 0
        for offset in Array(used..<used + 80) + Array(stride(from: used + 80, to: good.count, by: 97)) {
            disk.setContent(of: name, to: good)
            disk.flipBit(in: name, atByte: offset, bit: offset % 8)
            do throws(LogError) {
                let (log, recovery) = try reopen(disk)
                #expect(recovery.lastIndex == LogIndex(60))
                log.close()
                #expect(disk.content(of: name) == good, "byte \(offset)")
                wiped += 1
            } catch {
                guard case .corrupt(name, _, LogIndex(61), _) = error else {
                    Issue.record("\(error)")
                    return
                }
                refused += 1
            }
        }
        #expect(wiped > 20, "\(wiped) wiped, \(refused) refused")
    }

    @Test("bug 38: every entry point reports corruption in the middle of the log, and none truncates it")
    func everyEntryPoint() throws {
        let disk = try filledDisk()
        let name = try #require(try segmentNames(disk).first)
        disk.flipBit(in: name, atByte: 4096 + 88 + 3 * 208 + 60, bit: 3)
        let before = try contents(disk)
        // 1. Opening the log, with any applied index.
        for known in [0, 3, 60] {
            guard
                case .corrupt(name, _, LogIndex(4), _) = logError({ () throws(LogError) in
                    _ = try reopen(disk, known: known)
                })
            else {
                Issue.record("the corrupt log was opened")
                return
            }
        }
        // 2. Starting a node.
        let machine = ListMachine(storage: ListMachine.Storage())
        do throws(NodeRecoveryError) {
            _ = try NodeRecovery.open(
                disk: disk, identity: testIdentity, logOptions: smallOptions(), machine: machine)
            Issue.record("a node started with a corrupt log")
        } catch {
            #expect(error.description.contains(name) && error.description.contains("log index 4"), "\(error)")
        }
        // 3. Inspecting the log.
        let result = LogInspector.inspect(disk: disk).verdict
        #expect(result.kind == .corrupt && result.file == name && result.index == 4)
        #expect(try contents(disk) == before)
    }
}
