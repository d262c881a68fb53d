// Calls between the shards of a fleet: how one is declared, sent and answered.
//
// A call and its reply travel as JSON through `Codable`. A build ignores fields that it does not know, so a field that
// is added after a release must be optional.

import Foundation

/// Work that one shard asks of another. To add a call, declare its type and list it in `ShardCalls.all`.
public protocol ShardCall: Codable, Sendable {
    associatedtype Reply: Codable & Sendable

    /// The last segment of the call's path. It must never change.
    static var name: String { get }
    /// Whether the call may be sent again when its reply is lost. The default is true.
    static var isRepeatable: Bool { get }
    /// Whether a cluster takes the call from its administrator, without proof of the fleet's secret. The default is
    /// false.
    static var isOpenToAdministrators: Bool { get }
    /// How long the sender waits for a reply that may take its time. The default, nil, is for one that is due at once.
    var timeoutMilliseconds: Int? { get }

    /// Runs the call on the shard that was asked. It must check the rights of `caller`, as any operation does.
    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Reply
}

extension ShardCall {
    public static var isRepeatable: Bool { true }
    public static var isOpenToAdministrators: Bool { false }
    public var timeoutMilliseconds: Int? { nil }
}

/// The calls that this build answers.
public enum ShardCalls {
    public static let pathPrefix = "/fleet/v1/calls/"

    static let all: [any ShardCall.Type] = [
        ProbeCall.self, JoinCall.self, DescribeCall.self, ReplaceRootCall.self, SettingsCall.self, CatchUpCall.self,
        MovePartCall.self, MoveCommandCall.self, MoveCompareCall.self, MoveSurveyCall.self, MoveCopiesCall.self,
        MoveEndCall.self,
        ListCall.self, PendingCall.self, ProjectListCall.self, SubscriptionsCall.self, LeasesCall.self, StatsCall.self,
        NamespaceCountsCall.self, NamespaceNamesCall.self, StandardsCall.self, RecordsCall.self, SpacesCall.self,
        ArchiveCall.self, ArchiveCountsCall.self, EntitiesCall.self, CollectCall.self,
        EraseCopiesCall.self, ScrubbingCall.self, DerivedCall.self, TextHashesCall.self, LastNamespacesCall.self,
        FormerOwnersCall.self, RecordErasuresCall.self,
        ChangesCall.self, ChangeSummaryCall.self, EpochCall.self,
        RecallSurveyCall.self, RecallCall.self, TouchCall.self, SearchSurveyCall.self, SearchCall.self,
        NearestCall.self, RecordSurveyCall.self,
        GossipCall.self, MembershipCall.self, SeedRootCall.self, DiscardStrayRowsCall.self,
        RegionsCall.self, RegistrationCall.self, ModelFilesCall.self,
        LocateCall.self, TombstonesCall.self, CurrentIDsCall.self,
    ]
}

/// The reply of a call that returns nothing.
public struct NoReply: Codable, Hashable, Sendable {
    public init() {}
}

/// Bytes in a call or a reply. They travel in Base64, whereas `[UInt8]` travels as a list of numbers.
public struct WireBytes: Codable, Hashable, Sendable {
    public var bytes: [UInt8]

    public init(_ bytes: [UInt8]) { self.bytes = bytes }
    public init(from decoder: any Decoder) throws {
        bytes = Array(try decoder.singleValueContainer().decode(Data.self))
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(Data(bytes))
    }
}

/// The JSON form of everything that shards exchange.
enum Wire {
    static func encode(_ value: some Encodable) throws(OperationError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .withoutEscapingSlashes
        encoder.nonConformingFloatEncodingStrategy = .convertToString(
            positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
        do { return Array(try encoder.encode(value)) } catch {
            throw OperationError(.failed("a \(type(of: value)) could not be encoded for another shard"))
        }
    }

    static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws(OperationError) -> Value {
        let decoder = JSONDecoder()
        decoder.nonConformingFloatDecodingStrategy = .convertFromString(
            positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
        do { return try decoder.decode(type, from: Data(bytes)) } catch {
            throw .unavailable("a message between shards could not be read; finish upgrading the nodes of the fleet")
        }
    }
}

/// The body of the response to a call: its result or its error.
private struct CallAnswer<Reply: Codable>: Codable {
    var result: [Reply] = []
    var error: OperationError?
    /// The answering node's map, if it is newer than the sender's.
    var map: FleetMap?
}

extension MemoryOperations {
    /// Runs a call on a shard, which may be this one, with the rights of `caller`.
    ///
    /// An error of the call arrives as it was thrown. After `.elsewhere`, `fleetMap()` is at least as new as the map of
    /// the shard that refused. A shard that cannot be reached gives `.service(.unavailable)`.
    /// - Parameter addresses: The nodes to try instead of those that `ShardAddresses` names.
    public func ask<Call: ShardCall>(
        _ shard: String, _ call: Call, as caller: Caller, at addresses: [String]? = nil
    ) async throws(OperationError) -> Call.Reply {
        guard addresses != nil || shard != service.fleet()?.shardName else {
            return try await call.run(on: self, as: caller)
        }
        let response = try await send(call: call, to: shard, at: addresses, as: caller)
        return try reply(to: call, in: response, from: "shard '\(shard)'")
    }

    private func send(
        call: any ShardCall, to shard: String, at addresses: [String]?, as caller: Caller
    ) async throws(OperationError) -> ShardResponse {
        var request = try request(for: call)
        request.isPrompt = call.timeoutMilliseconds == nil
        if request.isPrompt { request.timeoutMilliseconds = stepMilliseconds(caller) + 500 }
        let response = try await send(request, to: shard, at: addresses, as: caller)
        if response.status == 401 { throw OperationError(.notAdmitted) }
        return response
    }

    /// Runs a call on the node of this fleet that has an address, whichever shard it belongs to.
    public func askNode<Call: ShardCall>(at address: String, _ call: Call) async throws(OperationError) -> Call.Reply {
        let response = try await send(request(for: call), to: nil, at: [address], as: .fleet)
        return try reply(to: call, in: response, from: address)
    }

    /// Runs a call that `isOpenToAdministrators` on a cluster that need not be in this fleet.
    /// - Parameter key: An administrator's key of that cluster, if it requires one.
    public func askCluster<Call: ShardCall>(
        at addresses: [String], _ call: Call, key: String?
    ) async throws(OperationError) -> Call.Reply {
        var request = try request(for: call)
        if let key { request.headers.append(("x-api-key", key)) }
        let name = "the cluster at \(addresses.joined(separator: ", "))"
        return try reply(to: call, in: try await transmit(request, to: name, at: addresses), from: name)
    }

    private func request<Call: ShardCall>(for call: Call) throws(OperationError) -> ShardRequest {
        var request = ShardRequest(
            method: "POST", target: ShardCalls.pathPrefix + Call.name, headers: [("content-type", "application/json")],
            body: try Wire.encode(call), isRepeatable: Call.isRepeatable)
        request.timeoutMilliseconds = call.timeoutMilliseconds ?? options.writeTimeoutMilliseconds
        return request
    }

    private func reply<Call: ShardCall>(
        to call: Call, in response: ShardResponse, from name: String
    ) throws(OperationError) -> Call.Reply {
        guard response.status == 200 else { throw response.failure(of: name) }
        let answer = try Wire.decode(CallAnswer<Call.Reply>.self, from: response.body)
        if let map = answer.map { fleetView.learn(map) }
        if var error = answer.error {
            // An index of another log means nothing to a client of this shard.
            error.stamp = nil
            throw error
        }
        guard let result = answer.result.first else { throw .unavailable("\(name) sent an empty reply; try again") }
        return result
    }

    /// Runs a call that has arrived, and returns the body of its response.
    /// - Throws: Only if the call did not run. Its own errors are in the body.
    public func answer(call name: String, body: [UInt8], as caller: Caller) async throws(OperationError) -> [UInt8] {
        guard let type = ShardCalls.all.first(where: { $0.name == name }) else {
            throw .unavailable("this node does not know the call '\(Validation.shortened(name))'; upgrade it")
        }
        if !caller.isForwarded {
            guard type.isOpenToAdministrators else {
                throw OperationError(.denied("only the nodes of a fleet may make this call"))
            }
            try caller.authorize(.admin)
        }
        return try await answer(type, body: body, as: caller)
    }

    private func answer<Call: ShardCall>(
        _ type: Call.Type, body: [UInt8], as caller: Caller
    ) async throws(OperationError) -> [UInt8] {
        let call = try Wire.decode(type, from: body)
        var answer = CallAnswer<Call.Reply>()
        do { answer.result = [try await call.run(on: self, as: caller)] } catch { answer.error = error }
        answer.map = fleetView.map(newerThanThatOf: caller)
        return try Wire.encode(answer)
    }
}
