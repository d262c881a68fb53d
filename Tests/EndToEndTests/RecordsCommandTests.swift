import Testing

/// `mneme records` on real nodes, with an erasure, a backup and an export.
@Suite struct RecordsCommandTests {
    @Test func `records survive a backup and an export, and erased ones are in no file`() async throws {
        try await ProcessFixture.run { fixture in
            let at = (1...3).map { "--endpoints \(fixture.http($0))" }
            try await fixture.startNode(1)
            let value = #"{"b":1.0, "a":1180591620717411303424}"#
            try await fixture.expect(0, "records put users/ann settings '\(value)' --text lantern \(at[0])")
            let filter = #"{"a":1180591620717411303424}"#
            try await fixture.expect(0, "records list --filter '\(filter)' \(at[0])", says: "settings")
            try await fixture.expect(1, "records put users/ann settings 1 --if-absent \(at[0])")
            try await fixture.expect(0, #"records put '["a/b"]' Quokka '"Quokka"' --text Quokka "# + at[0])
            try await fixture.expect(0, "records list \(at[0])", says: #"["a/b"]"#, "users/ann")
            try await fixture.expect(0, #"records delete '["a/b"]' Quokka "# + at[0])
            let search = "exec grep -rlai uokka n1 after.tar -s #"
            #expect(await Self.output(of: try fixture.mneme("", before: search)) != "")
            try await fixture.expect(0, #"records erase '["a/b"]' Quokka --yes "# + at[0], says: "erased:")
            try await fixture.expect(0, "backup after.tar \(at[0])")
            #expect(await Self.output(of: try fixture.mneme("", before: search)) == "")

            try await fixture.expect(0, "restore --from after.tar --data-dir n2 " + ProcessFixture.smallLog)
            try await fixture.expect(0, "export \(at[0]) > export.json")
            for node in 2...3 { try await fixture.startNode(node) }
            try await fixture.expect(0, "import export.json \(at[2])", says: "records: created 1")
            for endpoint in at.dropFirst() {
                try await fixture.expect(0, "records get users/ann settings \(endpoint)", says: value)
                try await fixture.expect(0, "records list --query lantern \(endpoint)", says: "settings")
                try await fixture.expect(
                    0, "records spaces --json \(endpoint)", says: #"[{"count":1,"space":["users","ann"]}]"#)
            }
        }
    }

    private static func output(of process: ProcessFixture.Process) async -> String {
        _ = await process.ended()
        return process.text
    }
}
