import Client
import Testing

@testable import PersonalNode

/// Which endpoints, certificates and key follow from flags, variables and saved connections.
@Suite struct StoreConnectionTests {
    private typealias Flags = StoreConnection.Flags

    private static let work = "http://a:1,http://b:1"

    private func store(
        _ flags: Flags = Flags(), _ environment: [String: String] = [:], default name: String? = "work"
    ) throws -> StoreConnection {
        var saved = try SavedConnections(["HOME": "/nonexistent"])
        var work = SavedConnection([], apiKey: "saved")
        (work.endpoints, work.certificates) = (Self.work, "/work")
        saved.byName = ["work": work, "open": SavedConnection([Endpoint(host: "c", port: 1)], apiKey: nil)]
        saved.setDefault(name)
        return try StoreConnection(flags, environment: environment) { saved }
    }

    private func text(_ store: StoreConnection) -> String {
        [store.name, store.endpoints, store.certificates, store.apiKey, store.apiKeyFile].map { $0 ?? "-" }
            .joined(separator: " ")
    }

    @Test func `flags come before variables, and those before the default`() throws {
        let shell = ["MNEME_ENDPOINTS": "e:1", "MNEME_API_KEY": "shell", "MNEME_CERTS": "/shell"]
        let cases: [(Flags, [String: String], String)] = [
            (Flags(), [:], "work \(Self.work) /work saved -"),
            (Flags(), ["MNEME_CONNECTION": "default"], "work \(Self.work) /work saved -"),
            (Flags(), ["MNEME_CONNECTION": "open"], "open c:1 - - -"),
            (Flags(connection: "personal"), [:], "personal - - - -"),
            (Flags(endpoints: "f:1"), [:], "- f:1 - - -"),
            (Flags(), shell, "- e:1 /shell shell -"),
            (Flags(endpoints: "f:1"), shell, "- f:1 /shell shell -"),
            (Flags(connection: "work"), shell, "work \(Self.work) /work saved -"),
            (Flags(connection: "open"), shell, "open c:1 - - -"),
            (Flags(), ["MNEME_API_KEY": "shell"], "work \(Self.work) /work shell -"),
            (Flags(), ["MNEME_API_KEY_FILE": "/key"], "work \(Self.work) /work - /key"),
            (Flags(), ["MNEME_API_KEY": " ", "MNEME_API_KEY_FILE": "/key"], "work \(Self.work) /work - /key"),
            (Flags(), ["MNEME_API_KEY": "shell", "MNEME_API_KEY_FILE": "/key"], "work \(Self.work) /work shell -"),
            (Flags(certificates: "/c", apiKey: "k"), ["MNEME_API_KEY_FILE": "/key"], "work \(Self.work) /c k -"),
            (
                Flags(), ["MNEME_ENDPOINTS": "", "MNEME_API_KEY": "", "MNEME_CERTS": ""],
                "work \(Self.work) /work saved -"
            ),
        ]
        for (flags, environment, expected) in cases { #expect(text(try store(flags, environment)) == expected) }
        #expect(text(try store(default: nil)) == "- - - - -")
    }

    @Test func `a child sends an inherited key only to the endpoints of its connection`() throws {
        let inherited = try store().environment.compactMapValues(\.self)
        #expect(inherited["MNEME_CONNECTION"] == "work")
        let cases: [(Flags, [String: String], String)] = [
            (Flags(), [:], "- \(Self.work) /work saved -"),
            (Flags(endpoints: "b:1"), [:], "- b:1 /work saved -"),
            (Flags(endpoints: "other:1"), [:], "- other:1 /work - -"),
            (Flags(endpoints: "b:1,other:1"), [:], "- b:1,other:1 /work - -"),
            (Flags(), ["MNEME_ENDPOINTS": "other:1"], "- other:1 /work - -"),
            (Flags(), ["MNEME_ENDPOINTS": "", "MNEME_CONNECTION": "open"], "open c:1 /work - -"),
            (Flags(endpoints: "other:1"), ["MNEME_API_KEY": "own"], "- other:1 /work own -"),
            (Flags(connection: "open"), [:], "open c:1 - - -"),
        ]
        for (flags, changes, expected) in cases {
            #expect(text(try store(flags, inherited.merging(changes) { $1 })) == expected)
        }
        let typed = ["MNEME_CONNECTION": "work", "MNEME_API_KEY": "saved"]
        #expect(try store(Flags(endpoints: "other:1"), typed).apiKey == "saved")
    }

    @Test func `a printed command names the store, and no key`() throws {
        #expect(try store().command(["erase", "--", "a b"]) == "mneme erase --connection work -- 'a b'")
        let given = try store(Flags(endpoints: "f:1", certificates: "/c", apiKey: "secret"))
        #expect(given.command(["list"]) == "mneme list --endpoints f:1 --certs /c")
        #expect(try store(default: nil).command(["list"]) == "mneme list")
    }
}
