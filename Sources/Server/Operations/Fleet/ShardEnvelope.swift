// Authentication between the nodes of a fleet.
//
// The fleet's secret is never sent, so a request that reaches a reused address reveals nothing that would let its
// receiver make other requests.

import Foundation

/// What a node sends with each request to another shard: whom it means, and for whom it acts.
public struct ShardEnvelope: Codable, Sendable {
    public static let header = "x-mneme-fleet"
    /// The HMAC of the method, the target and the envelope under the fleet's secret.
    public static let proofHeader = "x-mneme-fleet-proof"
    /// In a response, the shard that served it. In a request, the only shard that may serve it.
    public static let shardHeader = "x-mneme-shard"

    /// Nil if any shard may answer.
    fileprivate var shard: String?
    fileprivate var mapVersion: UInt64
    fileprivate var bodyDigest: WireBytes
    fileprivate var caller: SentCaller
    /// Nil from a cluster that is not listed.
    var sender: ShardSender?

    static func proof(method: String, target: String, envelope: String, _ fleet: FleetState) -> [UInt8] {
        SHA256Digest.hmac(key: fleet.secret, Array("request\n\(method)\n\(target)\n\(envelope)".utf8))
    }
}

/// A `Caller` without what belongs to one node. It names the key, and holds no secret.
private struct SentCaller: Codable {
    var credential: WireBytes
    var permissions: UInt8
    var address: String?
    var name: String?
    var claim: String?
    var asAgent: String?
    var consistency: Consistency?
    var idempotencyKey: String?
    var requestDigest: WireBytes?
    var lease: String?
    var remainingMilliseconds: Int?
    var waitMillisecondsMax: Int?
    var expectedEpoch: UInt64?
    var leaseWait: LeaseWait?
    var hasKeptOutcome: Bool?
    var followsV2: Bool?

    init(_ caller: Caller, _ credential: Credential) {
        self.credential = WireBytes(credential.bytes)
        permissions = caller.permissions.rawValue
        address = caller.address
        name = caller.name
        claim = caller.claim
        asAgent = caller.asAgent
        consistency = caller.consistency == .linearizable ? nil : caller.consistency
        idempotencyKey = caller.idempotency?.key
        requestDigest = caller.idempotency.map { WireBytes($0.requestDigest) }
        lease = caller.leases.map(\.description).joined(separator: LeaseCondition.separator).nonEmpty
        remainingMilliseconds = caller.deadline == nil ? nil : caller.milliseconds(atMost: 86_400_000)
        waitMillisecondsMax = caller.waitMillisecondsMax == .max ? nil : caller.waitMillisecondsMax
        expectedEpoch = caller.routing.expectedEpoch
        leaseWait = caller.routing.leaseWait
        hasKeptOutcome = caller.routing.hasKeptOutcome ? true : nil
        followsV2 = caller.followsV2 ? true : nil
    }

    /// Returns the caller without its identity.
    func unverified(client: (any WaitingClient)?) throws(OperationError) -> Caller {
        var caller = Caller(permissions: Access(rawValue: permissions), name: name, client: client)
        caller.address = address
        caller.claim = claim
        caller.asAgent = asAgent
        caller.consistency = consistency ?? .linearizable
        if let idempotencyKey, let requestDigest {
            caller.idempotency = Idempotency(key: idempotencyKey, requestDigest: requestDigest.bytes)
        }
        if let lease { caller.leases = try LeaseCondition.list(parsing: lease, from: "the lease") }
        caller.deadline = remainingMilliseconds.map { .now + .milliseconds($0) }
        caller.waitMillisecondsMax = waitMillisecondsMax ?? .max
        caller.routing.expectedEpoch = expectedEpoch
        caller.routing.leaseWait = leaseWait
        caller.routing.hasKeptOutcome = hasKeptOutcome == true
        caller.followsV2 = followsV2 == true
        return caller
    }
}

extension MemoryOperations {
    /// Adds the envelope and its proof to a request.
    func sealed(
        _ request: ShardRequest, for shard: String?, as caller: Caller, _ fleet: FleetState
    ) throws(OperationError) -> ShardRequest {
        let envelope = ShardEnvelope(
            shard: shard, mapVersion: fleetView.newestMap(of: fleet).version,
            bodyDigest: WireBytes(SHA256Digest.of(request.body)),
            caller: SentCaller(caller, authenticator.verifiedCredential(of: caller)),
            sender: try fleetView.sender(of: request, to: shard, fleet))
        let text = Data(try Wire.encode(envelope)).base64EncodedString()
        let proof = ShardEnvelope.proof(method: request.method, target: request.target, envelope: text, fleet)
        var sealed = request
        sealed.headers += [(ShardEnvelope.header, text), (ShardEnvelope.proofHeader, hexadecimal(proof))]
        return sealed
    }
}

extension FleetView {
    /// Returns the envelope of a request, or nil unless a node of this fleet meant it for this shard.
    public func envelope(_ text: String, proof: String?, method: String, target: String) -> ShardEnvelope? {
        guard let fleet = service.fleet(),
            let given = proof.flatMap({ [UInt8](hexadecimal: $0, count: SHA256Digest.byteCount) }),
            SHA256Digest.areEqual(given, ShardEnvelope.proof(method: method, target: target, envelope: text, fleet)),
            let json = Data(base64Encoded: text)
        else { return nil }
        do {
            let envelope = try Wire.decode(ShardEnvelope.self, from: Array(json))
            return envelope.shard == nil || envelope.shard == fleet.shardName ? envelope : nil
        } catch {
            return nil
        }
    }
}

extension Authenticator {
    /// Returns the caller for whom another shard sent a request. Its key is checked again, against this shard's keys.
    public func caller(
        in envelope: ShardEnvelope, body: [UInt8], client: (any WaitingClient)?
    ) async throws(OperationError) -> Caller {
        guard SHA256Digest.of(body) == envelope.bodyDigest.bytes else {
            throw .invalid("the body of a request changed between two shards; check the proxies between them")
        }
        var caller = try envelope.caller.unverified(client: client)
        caller.routing.senderMapVersion = envelope.mapVersion
        let credential: Credential
        do { credential = try Credential(bytes: envelope.caller.credential.bytes) } catch {
            throw .unavailable("this node cannot read the caller's credential; finish upgrading the nodes of the fleet")
        }
        caller.identity = try await identity(of: credential, caller)
        if let permit = caller.permit { caller.permissions.formIntersection(permit.permissions) }
        return caller
    }
}
