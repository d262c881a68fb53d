import APICodec
import Client
import ClusterTools
import Foundation
import JSON
import MCP
import Posix
import StoreAccess

/// The `backup` and `restore` commands of `ai-memory`, which use snapshot files with manifests.
///
/// A snapshot is renamed into place last, so a visible snapshot is always complete and has a manifest.
enum BackupCommands {
    private static let prefix = "ai-memory-"
    private static let identityField = "cluster_identity"
    private static let manifestOrder = ["snapshot", "sha256", "bytes", "source_db", "version", "created_at"]

    static let backup = Subcommand(
        "backup", "Write a snapshot of the database, with a manifest",
        [
            .option("to", nil, .path, or: "./backups", help: "Directory for the snapshots"),
            .option("keep", nil, .unsigned, or: "48", help: "Number of snapshots to keep; 0 keeps all"),
        ]
    ) { call in
        let store = try await call.store()
        let directory = call.text("to")
        try Files.makeDirectories(directory)
        // The lock serializes backups into one directory, so an existing temporary file was left by an interrupted
        // backup.
        let lock = try Files.opened(directory, O_RDONLY)
        defer { close(lock) }
        while flock(lock, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK { try await Task.sleep(for: .milliseconds(20)) }
        let name = "\(prefix)\(Now.stamp).db"
        let createdAt = Now.text
        let path = joined(directory, name)
        let draft = joined(directory, ".\(prefix)draft")
        guard !Files.exists(path) else {
            throw ToolError("refusing to overwrite existing snapshot \(path); run this again in a second")
        }
        try Files.remove(draft)
        defer { unlink(draft) }
        try await store.writeSnapshot(to: draft)
        try Files.sync(draft)
        let source = call.usesDatabase ? call.databasePath : store.endpoints.map(\.description).joined(separator: ",")
        let manifest: JSONValue = [
            "snapshot": .string(name), "sha256": .string(try Files.digest(of: [draft])),
            "bytes": .count(Files.status(draft)?.st_size ?? 0), "source_db": .string(source),
            "version": .string(Program.legacyVersion), "created_at": .string(createdAt),
        ]
        let identity = try await identity(of: store)
        let written = manifest.adding(identityField, .optional(identity))
        try Files.write(written.pretty(inOrder: manifestOrder + [identityField]) + "\n", to: manifestPath(of: path))
        try Files.move(draft, to: path)
        if call.count("keep") > 0 { try rotate(directory, of: identity, keeping: name, and: call.count("keep") - 1) }
        let lines = [
            "Snapshot: \(path)", "Manifest: \(manifestPath(of: path))", "SHA-256 : \(manifest.string("sha256"))",
            "Bytes   : \(manifest.integer("bytes"))",
        ]
        call.print(lines: call.wantsJSON ? [manifest.text(inOrder: manifestOrder)] : lines)
    }

    /// Returns nil for a key that may read only some namespaces, whose snapshots must not displace whole ones.
    private static func identity(of store: StoreClient) async throws -> String? {
        do {
            // A new database gets its identity just after it begins to serve.
            for _ in 0..<20 {
                if let identity = try await store.get("/cluster/v1/status")[identityField]?.stringValue {
                    return identity
                }
                try await Task.sleep(for: .milliseconds(50))
            }
            return nil
        } catch let refused as ClientError where refused.status == 403 || refused.status == 404 {
            return nil
        }
    }

    /// Deletes old snapshots of one store. Only timestamped names are deleted, because `ai-memory-work.db` could be a
    /// user's database.
    private static func rotate(
        _ directory: String, of identity: String?, keeping newest: String, and others: Int
    ) throws(ToolError) {
        let older = try snapshots(in: directory).filter { $0 != newest && isNamedByTime($0) }
        let own = BackupRetention.own(older.map { joined(directory, $0) }, cluster: identity) { path in
            // A missing or damaged manifest leaves the origin unknown, which is reported.
            (try? JSONValue.parse(Input.bytes(of: manifestPath(of: path))))?[identityField]?.stringValue
        }
        for path in own.dropFirst(others) {
            try Files.remove(path)
            try Files.remove(manifestPath(of: path))
        }
    }

    private static func isNamedByTime(_ name: String) -> Bool {
        String(name.dropFirst(prefix.count).map { $0.isNumber ? "0" : $0 }) == "0000-00-00T000000Z.db"
    }

    /// Lists snapshots, newest first: by modification time, then by name because copying can make the times equal.
    private static func snapshots(in directory: String) throws(ToolError) -> [String] {
        try Files.names(in: directory).filter { $0.hasPrefix(prefix) && $0.hasSuffix(".db") }
            .map { (Files.status(joined(directory, $0))?.st_mtim.tv_sec ?? 0, $0) }.sorted { $0 > $1 }.map(\.1)
    }

    private static func joined(_ directory: String, _ name: String) -> String {
        directory + (directory.hasSuffix("/") ? "" : "/") + name
    }

    private static func manifestPath(of snapshot: String) -> String {
        (snapshot.hasSuffix(".db") ? String(snapshot.dropLast(3)) : snapshot) + ".manifest.json"
    }

    static let restore = Subcommand(
        "restore", "Replace the database with a snapshot, keeping the old data under another name",
        [
            .option("from", nil, .path, help: "A snapshot, or a directory whose newest snapshot is used").required,
            .flag("skip-verify", help: "Do not verify the snapshot against its manifest"),
        ]
    ) { call in
        guard call.usesDatabase else {
            throw ToolError(
                """
                restore replaces a local database, but endpoints are set; use `mneme import FILE` to load a snapshot \
                into a cluster
                """
            )
        }
        var snapshot = call.text("from")
        if Files.isDirectory(snapshot) {
            let names = try snapshots(in: snapshot)
            guard let newest = names.first(where: isNamedByTime) ?? names.first else {
                throw ToolError("no snapshots found in \(snapshot)")
            }
            snapshot = joined(snapshot, newest)
        }
        guard Files.exists(snapshot) else { throw ToolError("snapshot \(snapshot) does not exist") }
        if !call.flag("skip-verify") { try verify(snapshot) }
        let previous = try await call.database().restore(from: snapshot, ClientOptions(apiKey: nil))
        call.report(
            ["from": .string(snapshot), "status": "restored", "to": .string(call.databasePath)],
            lines: (previous.map { ["Previous DB moved to \($0)"] } ?? []) + [
                "Restored \(snapshot) → \(call.databasePath)"
            ])
    }

    private static func verify(_ snapshot: String) throws(ToolError) {
        let path = manifestPath(of: snapshot)
        guard Files.exists(path) else {
            throw ToolError("manifest \(path) not found; pass --skip-verify to restore without it")
        }
        let bytes = try Input.bytes(of: path)
        let expected: String
        do { expected = try JSONValue.parse(bytes).string("sha256") } catch {
            throw ToolError("manifest \(path) is not valid JSON: \(error); pass --skip-verify to restore without it")
        }
        let found = try Files.digest(of: [snapshot])
        guard found == expected else {
            throw ToolError(
                "sha256 mismatch: the manifest says \(expected), \(snapshot) has \(found); use an older snapshot")
        }
    }
}

extension JSONValue {
    /// Returns indented JSON with only these fields, in this order.
    func pretty(inOrder keys: [String]) -> String {
        let members = keys.compactMap { key in
            self[key].map { "  \"\(key)\": " + $0.pretty.replacing("\n", with: "\n  ") }
        }
        return "{\n" + members.joined(separator: ",\n") + "\n}"
    }
}
