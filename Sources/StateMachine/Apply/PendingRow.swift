import JSON

/// A row of the `pending` table: an action that was queued for approval, with its votes and status.
package struct PendingRow: Hashable {
    package static let pending = "pending"
    static let approved = "approved"
    static let rejected = "rejected"

    package var number: Int64
    package var id: String
    package var action: ActionKind
    package var memoryID: String?
    package var namespace: String
    /// The action as JSON text, for display only.
    package var payload: String
    /// The encoded `GovernedCommand` to execute, followed from feature level 4 on by its `CommandOptions`, and by the
    /// requester's `Token` if it used one.
    var command: [UInt8]
    package var requestedBy: String
    package var requestedAt: String
    package var status: String
    package var decidedBy: String?
    package var decidedAt: String?
    /// The votes in order, as JSON text.
    package var approvals: String

    package static let columns = Table.pending.columns.joined(separator: ", ")

    var values: [Value] {
        [
            .integer(number), .text(id), .integer(Int64(action.rawValue)), .optional(memoryID), .text(namespace),
            .text(payload), .blob(command), .text(requestedBy), .text(requestedAt), .text(status),
            .optional(decidedBy), .optional(decidedAt), .text(approvals),
        ]
    }
}

extension PendingRow {
    package func request() throws(StoreError) -> (command: GovernedCommand, options: CommandOptions) {
        let (queued, options, _) = try parts()
        return (queued, options)
    }

    func token() throws(StoreError) -> PendingToken? { try parts().2 }

    private func parts() throws(StoreError) -> (GovernedCommand, CommandOptions, PendingToken?) {
        var reader = ByteReader(command)
        do throws(CodecError) {
            let queued = try GovernedCommand(from: &reader)
            let options = reader.remaining == 0 ? CommandOptions() : try CommandOptions(from: &reader)
            return (queued, options, reader.remaining == 0 ? nil : try PendingToken(from: &reader))
        } catch {
            throw StoreError(doing: "read the pending action \(id)", message: "its command cannot be decoded: \(error)")
        }
    }

    /// Reads the current row of a statement that selected `columns`.
    package init(_ statement: Statement) throws(StoreError) {
        guard let action = ActionKind(rawValue: UInt8(truncatingIfNeeded: statement.int64(2))) else {
            throw StoreError(doing: "read a pending action", message: "unknown action type \(statement.int64(2))")
        }
        number = statement.int64(0)
        id = statement.text(1)
        self.action = action
        memoryID = statement.optionalText(3)
        namespace = statement.text(4)
        payload = statement.text(5)
        command = statement.blob(6)
        requestedBy = statement.text(7)
        requestedAt = statement.text(8)
        status = statement.text(9)
        decidedBy = statement.optionalText(10)
        decidedAt = statement.optionalText(11)
        approvals = statement.text(12)
    }
}

/// The votes of one pending action, as the JSON text that is stored and shown.
package enum PendingVotes {
    package struct Vote: Hashable {
        package var agentID: String
        package var approvedAt: String
    }

    static func encode(_ votes: [Vote]) -> String {
        JSONValue.array(
            votes.map { ["agent_id": .string($0.agentID), "approved_at": .string($0.approvedAt)] }
        ).text
    }

    /// Parses stored votes. Only this module writes them, so malformed entries are simply ignored.
    package static func decode(_ text: String) -> [Vote] {
        do {
            return try JSONValue.parse(text).arrayValue?.compactMap { value in
                guard let agent = value["agent_id"]?.stringValue, let at = value["approved_at"]?.stringValue else {
                    return nil
                }
                return Vote(agentID: agent, approvedAt: at)
            } ?? []
        } catch {
            return []
        }
    }
}

package enum ASCIIFold {
    package static func lowercased(_ byte: UInt8) -> UInt8 { byte >= 0x41 && byte <= 0x5A ? byte + 0x20 : byte }
}
