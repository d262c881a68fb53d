import MnemeStore
import Testing

/// Which commands a nearly full node still proposes.
@Suite struct SpaceUseTests {
    @Test func `records are renewed for as long as they are collected`() {
        let collection = Command.collectRecords(CollectRecordsCommand(includesExpired: true))
        #expect(Command.renewRecords(RenewRecordsCommand(versions: [1])).spaceUse == collection.spaceUse)
    }

    @Test(arguments: [
        Command.lease(LeaseCommand(name: "job", .release(token: 1))),
        .fleet(.moveStep(MoveStepCommand(1, .abort([])))), .fleet(.moveStep(MoveStepCommand(1, .activate))),
        .fleet(.moveStep(MoveStepCommand(1, .clean))), .fleet(.move(.finish(move: 1, problems: [], warnings: []))),
    ])
    func `a lease or a move can end on a full disk`(command: Command) {
        #expect(command.spaceUse != .adds)
    }
}
