import MnemeStore

/// Generates commands on a few records, with conditions that hold and fail and with times to live that end.
extension StoreWorkload {
    mutating func recordCommand() -> Command {
        switch random.next(below: 11) {
        case 0: .collectRecords(CollectRecordsCommand(includesExpired: random.next(below: 4) > 0))
        case 1: .renewRecords(RenewRecordsCommand(versions: (0..<40).map { _ in recordVersion() }))
        case 2:
            .setRecordPassages(
                SetRecordPassagesCommand(
                    model: Self.model.tag,
                    items: (0..<20).map { _ in .init(version: recordVersion(), vectors: [floats()]) }))
        case 3: .eraseRecords(recordErasure())
        case 4: .importRecords(ImportRecordsCommand(exportedRecords(), rule: random.pick(ConflictRule.allCases)))
        default: .writeRecords(WriteRecordsCommand((0...random.next(below: 4)).map { _ in recordStep() }))
        }
    }

    private mutating func recordErasure() -> EraseRecordsCommand {
        var erasure = EraseRecordsCommand(recordStep().access.selection)
        erasure.includesLabels = erasure.selection == RecordSelection(erasure.selection.space, isPrefix: true)
        erasure.allowsFormerOwner = erasure.includesLabels && includesFleet
        return erasure
    }

    private mutating func exportedRecords() -> [StoredRecord] {
        (0..<4).compactMap { _ in
            guard case .put(let space, let key, let content) = recordStep().action else { return nil }
            let age = Int64(random.next(below: 200))
            let at = Self.baseNanoseconds + (Int64(sequence) - age) * Timestamp.nanosecondsPerSecond
            return StoredRecord(space, key, content, version: 0, at: at)
        }
    }

    private mutating func recordStep() -> RecordStep {
        let space = RecordSpace(["team", "a", "x/y"].prefix(1 + random.next(below: 3)))
        let key = "k\(random.next(below: 4))"
        let content = RecordContent(
            Array("\(sequence)".utf8), text: random.next(below: 3) == 0 ? "lantern \(key)" : nil,
            ttlNanoseconds: random.next(below: 3) == 0 ? 100 * Timestamp.nanosecondsPerSecond : nil,
            vectors: ownVectors())
        let version = random.next(below: 2) == 0 ? nil : 1 + recordVersion()
        let condition = RecordStep.Condition(version: version, skips: random.next(below: 2) == 0)
        return switch random.next(below: 12) {
        case 0..<4: RecordStep(.put(space, key: key, content))
        case 4: RecordStep(.put(space, key: key, content), if: condition)
        case 5: RecordStep(.check(space, key: key), if: condition)
        case 6: RecordStep(.delete(space, key: key))
        case 7, 8: RecordStep(.append(space, content))
        case 9: RecordStep(.pop(space))
        case 10: RecordStep(.pop(space, oldest: true))
        default: RecordStep(.deleteAll(RecordSelection(space, isPrefix: true, keyPrefix: "k")))
        }
    }

    /// Returns vectors for every third record. Some have a dimension that their space refuses.
    private mutating func ownVectors() -> OwnVectors? {
        guard random.next(below: 3) == 0 else { return nil }
        let dimension = random.next(below: 8) == 0 ? 2 : 3
        // A vector of zeros is invalid, and the record then has none.
        return try? OwnVectors((0...random.next(below: 2)).map { _ in Array(floats().prefix(dimension)) })
    }

    /// Returns a guess at the version of a recent put. About one command in thirty puts a record.
    private mutating func recordVersion() -> Int64 { Int64(sequence) / Int64(20 + random.next(below: 40)) }
}
