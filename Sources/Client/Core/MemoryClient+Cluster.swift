import JSON

/// The calls about the cluster itself: its members and its leader.
extension MemoryClient {
    /// Who belongs to the cluster, as one node knows it; match and lag are the leader's to know.
    /// - Parameter fromLeader: asks the node that leads, when it is one of the endpoints.
    public func members(fromLeader: Bool = false, first: Int? = nil) async throws(ClientError) -> ClusterMembers {
        let request = ClientRequest(method: "GET", target: "/cluster/v1/members")
        let any = try clusterMembers(try await send(request, first: first))
        guard fromLeader, any.leaderID != nil, any.leaderID != any.nodeID else { return any }
        for index in endpoints.indices {
            let answer: ClusterMembers
            do throws(ClientError) {
                answer = try clusterMembers(
                    try await sendOnce(request, to: index, timeoutMilliseconds: shareMilliseconds))
            } catch {
                // The list is known already; only the figures of the leader would have been added.
                continue
            }
            if answer.leaderID == answer.nodeID { return answer }
        }
        return any
    }

    public func addMember(
        _ member: NewMember, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        var body = member.body
        body["wait_ms"] = .integer(waitMilliseconds)
        return try await change("POST", "/cluster/v1/members", body, waitMilliseconds, first)
    }

    public func removeMember(
        _ id: UInt64, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        let body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        return try await change("DELETE", "/cluster/v1/members/\(id)", body, waitMilliseconds, first)
    }

    public func promoteMember(
        _ id: UInt64, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> MembershipAnswer {
        let body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        return try await change("POST", "/cluster/v1/members/\(id)/promote", body, waitMilliseconds, first)
    }

    /// Several changes in one step.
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
        // A priority is in force as soon as it is decided, so there is no end to wait for.
        let wait = add.isEmpty && remove.isEmpty && promote.isEmpty ? 0 : waitMilliseconds
        body["wait_ms"] = .integer(wait)
        return try await change("POST", "/cluster/v1/change", body, wait, first)
    }

    /// Moves leadership to `target`, or to whoever is fittest.
    public func transferLeadership(
        to target: UInt64?, waitMilliseconds: Int64, first: Int? = nil
    ) async throws(ClientError) -> TransferAnswer {
        var body = JSONObject([("wait_ms", .integer(waitMilliseconds))])
        if let target { body["to"] = JSONValue.id(target) }
        let answer = try await sendUnkeyed("POST", "/cluster/v1/transfer", body, waitMilliseconds, first)
        let document = JSONValue.object(try object(answer))
        var reader = FieldReader(value: document)
        let result = TransferAnswer(
            leaderID: reader.number("leader_id"), term: reader.number("term"),
            milliseconds: reader.number("milliseconds"), document: document)
        if let field = reader.badField { throw outOfContract(answer, "no valid '\(field)'") }
        return result
    }

    // MARK: pieces

    private func change(
        _ method: String, _ target: String, _ body: JSONObject, _ waitMilliseconds: Int64, _ first: Int?
    ) async throws(ClientError) -> MembershipAnswer {
        let answer = try await sendUnkeyed(method, target, body, waitMilliseconds, first)
        let document = JSONValue.object(try object(answer))
        let (cluster, badField) = ClusterMembers.read(document["cluster"] ?? .null)
        guard let cluster else { throw outOfContract(answer, "no valid 'cluster.\(badField)'") }
        return MembershipAnswer(
            isFinished: document["state"]?.stringValue == "done", pending: document["pending"]?.stringValue ?? "",
            ids: (document["ids"]?.arrayValue ?? []).compactMap { FieldReader.number($0) }, cluster: cluster,
            document: document)
    }

    private nonisolated func clusterMembers(_ answer: Answer) throws(ClientError) -> ClusterMembers {
        let (members, badField) = ClusterMembers.read(.object(try object(answer)))
        guard let members else { throw outOfContract(answer, "no valid '\(badField)'") }
        return members
    }
}
