// The rule for who is a shard: the cluster that the newest settings list under its name.
//
// The version of the settings serves as a generation, because a new root begins above all versions of the former one.
// Each request between shards says which two clusters its sender's settings list, and the side with the older settings
// yields. A cluster that learns of its replacement in this way serves nothing until newer settings list it again.

import Synchronization

/// What a listed cluster says about itself and about the recipient of a request.
struct ShardSender: Codable, Sendable {
    var name: String
    var identity: UInt64
    var settingsVersion: UInt64
    /// Nil if any shard may answer.
    var recipientIdentity: UInt64?
}

/// The highest version of the settings that is known not to list this cluster. It takes effect before the log has it.
final class ReplacementNotice: Sendable {
    let version = Atomic<UInt64>(0)
}

extension FleetView {
    /// In a refusal, the version of the settings that does not list the sender, and an HMAC of that.
    private static let replacedHeader = "x-mneme-replaced"
    /// What a cluster needs to become a shard. Only an administrator's `replace` changes anything.
    private static let callsOfUnlistedClusters = [
        DescribeCall.name, SettingsCall.name, GossipCall.name, ReplaceRootCall.name, SeedRootCall.name,
    ].map { ShardCalls.pathPrefix + $0 }

    // MARK: This cluster

    /// Whether this cluster is the one that the fleet lists for its shard.
    func isListed(in fleet: FleetState) -> Bool {
        fleet.ownShard?.identity == service.clusterIdentity() && replacedVersion(fleet) <= fleet.settingsVersion
    }

    /// Whether another shard has told this cluster that it is no longer listed.
    func isReplaced(in fleet: FleetState) -> Bool { replacedVersion(fleet) > 0 && !isListed(in: fleet) }

    func replacedVersion(_ fleet: FleetState) -> UInt64 {
        let recorded = fleet.recovery.replacedVersion(of: service.clusterIdentity())
        return max(recorded, replacementNotice.version.load(ordering: .relaxed))
    }

    /// Throws if this cluster has a shard's data without being that shard, as after a restore.
    func requireListed() throws(OperationError) {
        if let fleet = service.fleet(), let problem = unlistedProblem(fleet) { throw .unavailable(problem) }
    }

    /// Returns why this cluster serves nothing, or nil if it is listed.
    func unlistedProblem(_ fleet: FleetState) -> String? {
        if isListed(in: fleet) { return nil }
        let name = fleet.shardName
        if fleet.isRemoved {
            return "shard '\(name)' was removed from its fleet; stop its nodes, and delete their data"
        }
        guard fleet.ownShard != nil else {
            return "this cluster has not finished joining its fleet; if that lasts, repeat `mneme fleet add`"
        }
        let state = isReplaced(in: fleet) ? "has been replaced as" : "is a restored or a former copy of"
        return "this cluster \(state) shard '\(name)', and serves nothing; to read or export its data, use "
            + "`mneme restore --standalone`, and only if that shard is lost, `mneme fleet replace \(name.shellWord) URLS`"
    }

    private func noteReplacement(at version: UInt64) {
        guard replacementNotice.version.max(version, ordering: .relaxed).oldValue == 0 else { return }
        options.logger.warning("the fleet no longer lists this cluster as a shard, so it stops serving")
    }

    // MARK: Sending

    /// - Returns: Nil if this cluster is not listed, and may send the request all the same.
    func sender(
        of request: ShardRequest, to shard: String?, _ fleet: FleetState
    ) throws(OperationError) -> ShardSender? {
        if let problem = unlistedProblem(fleet) {
            let isReplacement = request.target == "/fleet/v1/shards/\(fleet.shardName)/replace"
            guard isReplacement || Self.callsOfUnlistedClusters.contains(request.target) else {
                throw .unavailable(problem)
            }
            return nil
        }
        return ShardSender(
            name: fleet.shardName, identity: service.clusterIdentity(), settingsVersion: fleet.settingsVersion,
            recipientIdentity: shard.flatMap(fleet.shard(named:))?.identity)
    }

    /// Throws if another shard has refused a request because it does not list this cluster.
    func checkAcceptance(_ response: ShardResponse, _ fleet: FleetState) throws(OperationError) {
        guard response.status == ShardResponse.misdirected, let text = response.header(Self.replacedHeader) else {
            return
        }
        // Without the proof, any server at a reused address could stop this cluster.
        if let version = UInt64(text.prefix { $0 != " " }),
            SHA256Digest.areEqual(Array(text.utf8), Array(Self.notice(service.clusterIdentity(), version, fleet).utf8))
        {
            noteReplacement(at: version)
            try requireListed()
        }
        throw .unavailable("another shard did not accept this cluster as shard '\(fleet.shardName)'; try again")
    }

    // MARK: Receiving

    /// Compares the settings of a request's sender with this cluster's, which may find that it has been replaced.
    /// - Returns: The header with which to refuse the request, if the sender has been replaced.
    public func refusal(ofSenderIn envelope: ShardEnvelope) -> (name: String, value: String)? {
        guard let sender = envelope.sender, let fleet = service.fleet(), isListed(in: fleet) else { return nil }
        if sender.settingsVersion > fleet.settingsVersion {
            if let listed = sender.recipientIdentity, listed != service.clusterIdentity() {
                noteReplacement(at: sender.settingsVersion)
            }
        } else if fleet.shard(named: sender.name)?.identity != sender.identity {
            return (Self.replacedHeader, Self.notice(sender.identity, fleet.settingsVersion, fleet))
        }
        return nil
    }

    /// Throws if a step or a page of a move does not name its sender, which could be a former root or source.
    public func requireNamedSender(in envelope: ShardEnvelope, path: String) throws(OperationError) {
        guard envelope.sender == nil, path == ShardCalls.pathPrefix + MoveCommandCall.name else { return }
        throw OperationError(.conflict("the sender of this move does not name its cluster; upgrade or stop its nodes"))
    }

    private static func notice(_ identity: UInt64, _ version: UInt64, _ fleet: FleetState) -> String {
        "\(version) "
            + hexadecimal(SHA256Digest.hmac(key: fleet.secret, Array("replaced\n\(identity)\n\(version)".utf8)))
    }
}
