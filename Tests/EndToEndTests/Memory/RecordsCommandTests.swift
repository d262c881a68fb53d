import Testing

/// `mneme records` on real nodes, with an erasure, a backup and an export.
@Suite struct RecordsCommandTests {
    /// Its key order, blank and numbers would all change if it were parsed and written again.
    private static let value = #"{"b":1.0, "a":1180591620717411303424}"#

    /// Starts node 1 with two records, and passes the flag that selects it.
    private func withRecords(_ body: (ProcessFixture, String) async throws -> Void) async throws {
        try await ProcessFixture.run { fixture in
            let at = "--endpoints \(fixture.http(1))"
            try await fixture.startNode(1)
            try await fixture.expect(0, "records put users/ann settings '\(Self.value)' --text lantern \(at)")
            try await fixture.expect(0, #"records put '["a/b"]' Quokka '"Quokka"' --text Quokka "# + at)
            try await body(fixture, at)
        }
    }

    private func eraseSecondRecord(_ fixture: ProcessFixture, _ at: String) async throws {
        try await fixture.expect(0, #"records erase '["a/b"]' Quokka --yes "# + at, says: "erased:")
    }

    private func expectOnlyFirstRecord(on node: Int, _ fixture: ProcessFixture) async throws {
        let at = "--endpoints \(fixture.http(node))"
        try await fixture.expect(0, "records get users/ann settings \(at)", says: Self.value)
        try await fixture.expect(0, "records list --query lantern \(at)", says: "settings")
        try await fixture.expect(0, "records spaces --json \(at)", says: #"[{"count":1,"space":["users","ann"]}]"#)
    }

    @Test func `records are listed, filtered and written conditionally`() async throws {
        try await withRecords { fixture, at in
            try await fixture.expect(0, "records list \(at)", says: #"["a/b"]"#, "users/ann")
            try await fixture.expect(
                0, #"records list --filter '{"a":1180591620717411303424}' "# + at, says: "settings")
            try await fixture.expect(1, "records put users/ann settings 1 --if-absent \(at)")
            try await fixture.expect(0, "records get users/ann settings \(at)", says: Self.value)
        }
    }

    @Test func `an erasure names the space that it missed, and can remove labels from the files`() async throws {
        try await withRecords { fixture, at in
            try await fixture.expect(0, "records erase a/b --subtree --yes \(at)", says: "0 live", #"'["a/b"]'"#)
            try await fixture.expect(0, "records put threads/wombat k 1 \(at)")
            try await fixture.expect(0, "records erase threads/wombat --subtree --labels --yes \(at)", says: "1 live")
            #expect(try await fixture.files(containing: ["wombat"], in: "n1") == [])
        }
    }

    @Test func `a deleted record that is erased is in no file and no later backup`() async throws {
        try await withRecords { fixture, at in
            try await fixture.expect(0, #"records delete '["a/b"]' Quokka "# + at)
            #expect(try await fixture.files(containing: ["uokka"], in: "n1") != [])
            try await eraseSecondRecord(fixture, at)
            try await fixture.expect(0, "backup after.tar \(at)")
            #expect(try await fixture.files(containing: ["uokka"], in: "n1", "after.tar") == [])
        }
    }

    @Test func `a restored backup has the records that were not erased`() async throws {
        try await withRecords { fixture, at in
            try await eraseSecondRecord(fixture, at)
            try await fixture.expect(0, "backup after.tar \(at)")
            try await fixture.expect(0, "restore --from after.tar --data-dir n2 " + ProcessFixture.smallLog)
            try await fixture.startNode(2)
            try await expectOnlyFirstRecord(on: 2, fixture)
        }
    }

    @Test func `an imported export has the records that were not erased`() async throws {
        try await withRecords { fixture, at in
            try await eraseSecondRecord(fixture, at)
            try await fixture.expect(0, "export \(at) > export.json")
            try await fixture.startNode(2)
            try await fixture.expect(0, "import export.json --endpoints \(fixture.http(2))", says: "records: created 1")
            try await expectOnlyFirstRecord(on: 2, fixture)
        }
    }
}
