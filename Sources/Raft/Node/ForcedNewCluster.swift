/// Forces a new single-node cluster from the data of another cluster's node. It applies that node's whole log and
/// starts a new log where the old one ended.
///
/// Run it only on a copy of the node's directory. The cluster id and the incarnation are new, because the old cluster
/// may still be running.
public struct ForcedNewCluster {
    /// The id of the new cluster.
    public var clusterID: [UInt8]
    public var member: Member
    public var logOptions: LogOptions
    public var commandBytesMax: Int
    /// The highest feature level that this build supports. Data at a higher level is rejected, because it could be
    /// misread.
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

    /// The reason why the directory cannot be used to start a new cluster.
    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Applies the rest of the log, then applies the new single-node configuration. Possibly uncommitted entries are
    /// included: no quorum is available to decide, and an unacknowledged write is allowed to take effect.
    ///
    /// - Parameters:
    ///   - disk: the directory of the old log.
    ///   - incarnation: the random id of the new data directory.
    /// - Returns: the position after which the new log starts.
    public func applyOldLog(
        disk: any Disk, machine: any ReplicatedStateMachine, incarnation: UInt64
    ) throws -> LogPosition {
        guard let identity = try LogIdentity.read(disk: disk) else {
            throw Problem(description: "\(disk.path) is not a node's log directory: it has no meta file")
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
            throw Problem(description: "nothing has ever been written to it")
        }
        let level = try NodeRecovery.configuration(of: applied)?.configuration.featureLevel ?? 0
        guard level <= featureLevelMax else {
            throw Problem(
                description:
                    """
                    it is at feature level \(level), but this build supports at most \(featureLevelMax): use a newer \
                    build
                    """
            )
        }
        var member = member
        member.incarnation = incarnation
        let initial = Configuration(restoredMembers: [member], featureLevel: level)
        // The new entry gets a term that this node never saw in the old cluster.
        let position = LogPosition(
            index: applied.position.index.next, term: max(started.recovered.hardState.term, applied.position.term).next)
        _ = try machine.apply([
            CommittedCommand(position: position, kind: .configuration, command: initial.encode())
        ])
        _ = try machine.checkpoint()
        return position
    }

    /// Creates a log that starts after `position` in an empty directory.
    public func createLog(disk: any Disk, after position: LogPosition, incarnation: UInt64) throws {
        let identity = LogIdentity(clusterID: clusterID, nodeID: member.id, incarnation: incarnation)
        let (log, _) = try WriteAheadLog.open(disk: disk, identity: identity, options: logOptions)
        defer { log.close() }
        // As in any new directory, the counter of process starts must exist before the first record is written.
        _ = try RunCounter.next(disk: disk, incarnation: incarnation)
        try log.append([
            PersistRequest(
                sequence: 0, hardState: HardState(term: position.term, vote: nil, commit: position.index),
                resetTo: position)
        ])
    }
}

extension Configuration {
    /// Creates the first configuration of a restored cluster. The ids below its lowest member stay free, so that the
    /// machines of the old cluster can join with the certificates that they have.
    public init(restoredMembers members: [Member], featureLevel: UInt16) {
        let ids = members.map(\.id)
        var skipped: [ClosedRange<NodeID>] = []
        if let lowest = ids.min()?.rawValue, lowest > 1, featureLevel >= Configuration.skippedIDsLevel {
            skipped = [NodeID(1)...NodeID(lowest - 1)]
        }
        self.init(members: members, voters: ids, skipped: skipped, featureLevel: featureLevel)
    }
}
