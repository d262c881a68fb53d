import JSON

/// The calls that read and change the cluster's membership and leadership.
///
/// Changes have no idempotency key, so one whose outcome is unknown throws `ClientError.changeUnknown` and is not
/// retried. In each call, `first` is the index of the endpoint to try first.
extension MemoryClient {
    /// Returns the cluster's membership as one node sees it. Only the leader reports replication progress.
    /// - Parameter fromLeader: Whether to query the leader, if it is one of the endpoints.
    public func members(fromLeader: Bool = false, first: Int? = nil) async throws(ClientError) -> ClusterMembers {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/members")
        let any = try clusterMembers(try await send(request, first: first))
        guard fromLeader, any.leaderID != nil, any.leaderID != any.nodeID else { return any }
        for index in endpoints.indices {
            let response: ClusterMembers
            do throws(ClientError) {
                response = try clusterMembers(
                    try await sendOnce(request, to: index, timeoutMilliseconds: hedgeMilliseconds))
            } catch {
                // The membership is already known. Only the leader's replication progress would be missing.
                continue
            }
            if response.leaderID == response.nodeID { return response }
        }
        return any
    }

    /// Adds a node to the cluster.
    /// - Parameter waitMilliseconds: How long to wait for the change to complete. See `MembershipAnswer.isFinished`.
    public func addMember(
        _ member: NewMember, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        var body = member.body
        body["wait_ms"] = .integer(waitMilliseconds)
        return try await change("POST", "/cluster/v1/members", body, waitMilliseconds, first)
    }

    /// Removes a node from the cluster.
    /// - Parameter waitMilliseconds: How long to wait for the change to complete. See `MembershipAnswer.isFinished`.
    public func removeMember(
        _ id: UInt64, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        let body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        return try await change("DELETE", "/cluster/v1/members/\(id)", body, waitMilliseconds, first)
    }

    /// Promotes a learner to a voter.
    /// - Parameter waitMilliseconds: How long to wait for the change to complete. See `MembershipAnswer.isFinished`.
    public func promoteMember(
        _ id: UInt64, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        let body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        return try await change("POST", "/cluster/v1/members/\(id)/promote", body, waitMilliseconds, first)
    }

    /// Adds, removes and promotes members, and sets their priorities, in one change.
    /// - Parameters:
    ///   - priorities: The new leadership priorities, by member id.
    ///   - waitMilliseconds: How long to wait for the change to complete. See `MembershipAnswer.isFinished`.
    public func changeMembers(
        add: [NewMember] = [], remove: [UInt64] = [], promote: [UInt64] = [], priorities: [UInt64: UInt8] = [:],
        waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        var body = JSONObject()
        body["add"] = .array(add.map { .object($0.body) })
        body["remove"] = .array(remove.map(JSONValue.id))
        body["promote"] = .array(promote.map(JSONValue.id))
        body["priorities"] = .object(
            JSONObject(priorities.sorted { $0.key < $1.key }.map { ("\($0.key)", .integer(Int64($0.value))) }))
        // A priority change takes effect as soon as it is committed, so there is nothing to wait for.
        let wait = add.isEmpty && remove.isEmpty && promote.isEmpty ? 0 : waitMilliseconds
        body["wait_ms"] = .integer(wait)
        return try await change("POST", "/cluster/v1/change", body, wait, first)
    }

    /// Transfers leadership to `target`, or to the most suitable voter if `target` is nil.
    /// - Parameter waitMilliseconds: How long to wait for the transfer to complete.
    public func transferLeadership(
        to target: UInt64?, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> TransferAnswer {
        var body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        if let target { body["to"] = JSONValue.id(target) }
        let response = try await sendUnkeyed("POST", "/cluster/v1/transfer", body, waitMilliseconds, first)
        let document = JSONValue.object(try object(response))
        var reader = FieldReader(value: document)
        let result = TransferAnswer(
            leaderID: reader.number("leader_id"), term: reader.number("term"),
            milliseconds: reader.number("milliseconds"), document: document)
        if let field = reader.badField { throw unexpectedResponse(response, "no valid '\(field)'") }
        return result
    }

    // MARK: Helpers

    private func change(
        _ method: String, _ target: String, _ body: JSONObject, _ waitMilliseconds: Int64, _ first: Int?
    ) async throws(ClientError) -> MembershipAnswer {
        let response = try await sendUnkeyed(method, target, body, waitMilliseconds, first)
        let document = JSONValue.object(try object(response))
        let (cluster, badField) = ClusterMembers.read(document["cluster"] ?? .null)
        guard let cluster else { throw unexpectedResponse(response, "no valid 'cluster.\(badField)'") }
        return MembershipAnswer(
            isFinished: document["state"]?.stringValue == "done", pending: document["pending"]?.stringValue ?? "",
            ids: (document["ids"]?.arrayValue ?? []).compactMap { FieldReader.number($0) }, cluster: cluster,
            document: document)
    }

    private nonisolated func clusterMembers(_ response: Answer) throws(ClientError) -> ClusterMembers {
        let (members, badField) = ClusterMembers.read(.object(try object(response)))
        guard let members else { throw unexpectedResponse(response, "no valid '\(badField)'") }
        return members
    }
}
