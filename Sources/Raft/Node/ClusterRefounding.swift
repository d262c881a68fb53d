/// Makes a cluster of one out of what a node of another cluster left: its whole log is applied, and a new log begins where
/// that one ended.
///
/// This code must never run on anything but a copy of that node's directory, or go on with its identity: the old
/// cluster may still be there.
public struct ClusterRefounding {
    /// The new cluster gets this id.
    public var clusterID: [UInt8]
    public var member: Member
    public var logOptions: LogOptions
    public var commandBytesMax: Int
    /// Feature levels beyond it could be misread.
    public var featureLevelMax: UInt16

    private static let batchCountMax = 256

    public init(
        clusterID: [UInt8], member: Member, logOptions: LogOptions, commandBytesMax: Int, featureLevelMax: UInt16
    ) {
        self.clusterID = clusterID
        self.member = member
        self.logOptions = logOptions
        self.commandBytesMax = commandBytesMax
        self.featureLevelMax = featureLevelMax
    }

    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Applies what the log holds beyond the state machine, also what may not have been committed: nobody is left to ask,
    /// and a write without an answer may take effect. Then the state machine is told of its new cluster.
    ///
    /// - Parameters:
    ///   - disk: the directory of the old log.
    ///   - incarnation: names the new directory.
    /// - Returns: where the new log begins.
    public func settle(
        disk: any Disk, machine: any ReplicatedStateMachine, incarnation: UInt64
    ) throws -> LogPosition {
        guard let identity = try LogIdentity.read(disk: disk) else {
            throw Problem(description: "\(disk.path) is not the log of a node: it has no meta")
        }
        let started = try NodeRecovery.open(
            disk: disk, identity: identity, logOptions: logOptions, machine: machine)
        defer { started.wal.close() }
        var commands: [CommittedCommand] = []
        for entry in started.recovered.tail {
            commands.append(try CommittedCommand(entry, commandBytesMax: commandBytesMax))
            guard commands.count == Self.batchCountMax else { continue }
            _ = try machine.apply(commands)
            commands.removeAll()
        }
        if !commands.isEmpty { _ = try machine.apply(commands) }
        let applied = machine.appliedPosition()
        guard applied.position.index > .zero else {
            throw Problem(description: "nothing was ever written there")
        }
        let level = try NodeRecovery.configuration(of: applied)?.configuration.featureLevel ?? 0
        guard level <= featureLevelMax else {
            throw Problem(
                description: "it is at feature level \(level) and this build follows at most \(featureLevelMax): use a "
                    + "newer build")
        }
        var member = member
        member.incarnation = incarnation
        let founding = Configuration(
            members: [member], voters: [member.id], usedThrough: member.id, featureLevel: level)
        // A term that the old cluster did not reach here, for an entry that it does not have.
        let position = LogPosition(
            index: applied.position.index.next, term: max(started.recovered.hardState.term, applied.position.term).next)
        _ = try machine.apply([
            CommittedCommand(position: position, kind: .configuration, command: founding.encode())
        ])
        _ = try machine.checkpoint()
        return position
    }

    /// Founds the log that begins after `position`, in an empty directory.
    public func found(disk: any Disk, after position: LogPosition, incarnation: UInt64) throws {
        let identity = LogIdentity(clusterID: clusterID, nodeID: member.id, incarnation: incarnation)
        let (log, _) = try WriteAheadLog.open(disk: disk, identity: identity, options: logOptions)
        defer { log.close() }
        // Before the first record, as at any founding.
        _ = try RunCounter.next(disk: disk, incarnation: incarnation)
        try log.append([
            PersistRequest(
                sequence: 0, hardState: HardState(term: position.term, vote: nil, commit: position.index),
                resetTo: position)
        ])
    }
}
