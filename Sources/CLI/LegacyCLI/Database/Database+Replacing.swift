import Client
import ClusterTools
import Foundation
import PersonalNode
import Posix
import StoreAccess

/// Replaces a database's data, keeping the previous data under another name.
///
/// A snapshot is first loaded into a separate node, so a restore that fails or is interrupted at that stage changes
/// nothing. The new data waits in `data.next` while the old data is moved away. The next command that opens the
/// database completes an interrupted swap. The setup lock, taken by `lock()`, keeps other commands out meanwhile.
extension Database {
    /// - Returns: the name of the database that holds the previous data, or nil if there was none.
    func restore(from snapshot: String, _ options: ClientOptions) async throws -> String? {
        try checkOwner()
        let lock = try await lock()
        defer { close(lock) }
        try finishRestore()
        try await refuseWhileServed(ownNode)
        let scratch = personal.sibling(in: PersonalDirectory(path: directory.path + "/restoring"))
        try await scratch.discard()
        do {
            try scratch.directory.prepare()
            try NodeSettings.scratch.write(into: scratch.directory)
            _ = try await Self.load(snapshot, into: scratch, options)
            try await scratch.stop(until: .now + StoreClient.startTimeout)
        } catch {
            try await scratch.discard()
            throw ToolError("\(error)\nNothing was restored, and \(name) is unchanged")
        }
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        try Files.move(scratch.directory.path + "/data", to: nextDataPath)
        let aside = Files.exists(path) || Files.exists(sourcePath) ? try moveAside(as: "pre-restore") : nil
        // Any remaining data is from an interrupted first import.
        try Files.remove(directory.path + "/data")
        try finishRestore()
        try await scratch.discard()
        return aside
    }

    /// Moves restored data into place, if there is any. The setup lock must be held.
    func finishRestore() throws(ToolError) {
        guard Files.exists(nextDataPath) else { return }
        let isOldInPlace = Files.exists(directory.path + "/data") || Files.exists(sharedMarkPath)
        guard !isOldInPlace else { return try Files.remove(nextDataPath) }
        if !Files.exists(path) { try writePlaceholder() }
        try recordSource()
        try Files.move(nextDataPath, to: directory.path + "/data")
    }

    /// Moves the current data to a new database. The setup lock must be held.
    /// - Returns: the name of that database.
    func setAside(as reason: String) async throws -> String {
        try await refuseWhileServed(ownNode)
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        return try moveAside(as: reason)
    }

    /// Adopts the store in `other`, whose database file was moved onto this database's file. The setup lock must be
    /// held.
    func replace(by other: PersonalDirectory) async throws {
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        let otherLock = try await stopAndLock(personal.sibling(in: other))
        defer { close(otherLock) }
        if Files.exists(sourcePath) {
            let aside = try moveAside(as: "replaced", keepsFile: true)
            Console.error(
                "note: a database was moved onto \(name); the previous memories are in --db \(aside.shellWord)")
        }
        for entry in Self.entries where Files.exists(other.path + entry) {
            try Files.move(other.path + entry, to: directory.path + entry)
        }
        try Files.remove(other.path)
    }

    /// The files of a store, in the order in which they are moved. `source`, which marks a store as set up, is last, so
    /// that an interrupted move is resumed.
    private static var entries: [String] {
        // The sync state moves with the old data, so that peers send everything again to the new data.
        let ledger: [String] = ([""] + sideSuffixes).map { "/" + syncStateName + $0 }
        return ledger + ["/data", "/personal", "/source"]
    }

    /// Stops the node, and prevents agents from starting another until the returned descriptor is closed.
    func stopAndLock(_ node: PersonalNode) async throws -> Int32 {
        let deadline = ContinuousClock.now + StoreClient.startTimeout
        while true {
            if let lock = try node.directory.lock() { return lock }
            try await refuseWhileServed(node)
            try await node.stop(until: deadline)
        }
    }

    private func refuseWhileServed(_ node: PersonalNode) async throws {
        guard try await node.isServer else { return }
        throw ToolError("`ai-memory serve` is running on \(name); stop it, and run this again")
    }

    private func moveAside(as reason: String, keepsFile: Bool = false) throws(ToolError) -> String {
        let stem = URL(fileURLWithPath: path).deletingPathExtension().path + ".\(reason)-\(Now.stamp)"
        var target = stem + ".db"
        var number = 1
        while Files.exists(target) || Files.exists(target + Self.suffix) {
            number += 1
            target = "\(stem)-\(number).db"
        }
        // If the file was renamed before it was replaced, the memories follow it to its new name.
        if keepsFile || !Files.exists(path), let file = try renamedFile() { target = file }
        let other = try Database(target, settings: settings, personal: personal)
        let isSetUp = Files.exists(sourcePath)
        if isSetUp {
            try other.directory.prepare()
            try Files.write("*\n", to: other.directory.path + "/.gitignore")
            for entry in Self.entries where Files.exists(directory.path + entry) {
                try Files.move(directory.path + entry, to: other.directory.path + entry)
            }
        }
        for suffix in Self.sideSuffixes + [""] where !keepsFile && Files.exists(path + suffix) {
            try Files.move(path + suffix, to: target + suffix)
        }
        if (Files.status(target)?.st_size ?? 0) == 0 { try other.writePlaceholder() }
        if isSetUp { try other.recordSource() }
        // Return the name in the same form, relative or absolute, that the user gave.
        guard Files.name(name) == Files.name(path) else { return target }
        return name.dropLast(Files.name(name).count) + Files.name(target)
    }
}

extension NodeSettings {
    /// Settings for a temporary node, which does not compute embeddings.
    static var scratch: NodeSettings {
        var settings = NodeSettings()
        settings.usesModel = false
        return settings
    }
}

extension PersonalNode {
    /// Whether the node is an `ai-memory serve` process, which other commands must not stop.
    var isServer: Bool {
        get async throws {
            try await report(until: .now + StoreClient.startTimeout)?.generation == NodeSettings.servingGeneration
        }
    }

    /// Stops the node and removes its directory.
    func discard() async throws {
        try await stop(until: .now + StoreClient.startTimeout)
        try Files.remove(directory.path)
    }
}
