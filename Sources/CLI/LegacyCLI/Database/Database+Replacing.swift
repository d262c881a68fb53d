import Client
import ClusterTools
import Foundation
import PersonalNode
import Posix

/// Puts other data in the place of a database's, and keeps the former under another name.
///
/// A snapshot is loaded into a node of its own first, so a restore that fails or is interrupted then changes nothing.
/// Its data waits as `data.next` while the old leaves; whoever opens the database next finishes what was begun.
extension Database {
    /// - Returns: the database that now holds what was here; nil when there was none.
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
            try await scratch.stop(until: .now + StoreLink.startTime)
        } catch {
            try await scratch.discard()
            throw ToolError("\(error)\nNothing was restored, and \(name) is as it was")
        }
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        try Files.move(scratch.directory.path + "/data", to: nextDataPath)
        let aside = Files.exists(path) || Files.exists(sourcePath) ? try moveAside(as: "pre-restore") : nil
        // What is left is of a first import that was cut off.
        try Files.remove(directory.path + "/data")
        try finishRestore()
        try await scratch.discard()
        return aside
    }

    /// The setup lock must be held.
    func finishRestore() throws(ToolError) {
        guard Files.exists(nextDataPath) else { return }
        let isOldInPlace = Files.exists(directory.path + "/data") || Files.exists(sharedMarkPath)
        guard !isOldInPlace else { return try Files.remove(nextDataPath) }
        if !Files.exists(path) { try writePlate() }
        try noteSource()
        try Files.move(nextDataPath, to: directory.path + "/data")
    }

    /// The setup lock must be held.
    /// - Returns: the name of the database that has the data now.
    func setAside(as reason: String) async throws -> String {
        try await refuseWhileServed(ownNode)
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        return try moveAside(as: reason)
    }

    /// Takes over the store of a file that was moved onto this one. The setup lock must be held.
    func replace(by other: PersonalDirectory) async throws {
        let nodeLock = try await stopAndLock(ownNode)
        defer { close(nodeLock) }
        let otherLock = try await stopAndLock(personal.sibling(in: other))
        defer { close(otherLock) }
        if Files.exists(sourcePath) {
            let aside = try moveAside(as: "replaced", keepsFile: true)
            Console.error("note: a database was moved onto \(name); what it held is under --db \(Files.quoted(aside))")
        }
        for entry in Self.entries where Files.exists(other.path + entry) {
            try Files.move(other.path + entry, to: directory.path + entry)
        }
        try Files.remove(other.path)
    }

    /// What makes up a store. The source moves last, so a move that was cut off is taken up again.
    private static var entries: [String] {
        // What a peer has sent to the old data, it has to send to the new again.
        let ledger: [String] = ([""] + sideSuffixes).map { "/" + syncStateName + $0 }
        return ledger + ["/data", "/personal", "/source"]
    }

    /// Ends the node, and keeps agents from starting another until the descriptor is closed.
    func stopAndLock(_ node: PersonalNode) async throws -> Int32 {
        let deadline = ContinuousClock.now + StoreLink.startTime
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
        // A file that was renamed to make room keeps its memories.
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
        if (Files.status(target)?.st_size ?? 0) == 0 { try other.writePlate() }
        if isSetUp { try other.noteSource() }
        // The name is given back in the form in which the user wrote the database's.
        guard Files.name(name) == Files.name(path) else { return target }
        return name.dropLast(Files.name(name).count) + Files.name(target)
    }
}

extension NodeSettings {
    /// For a node that lives for one command, and should not spend its time on vectors.
    static var scratch: NodeSettings {
        var settings = NodeSettings()
        settings.usesModel = false
        return settings
    }
}

extension PersonalNode {
    /// Whether the node is a process of `ai-memory serve`, which no command may end.
    var isServer: Bool {
        get async throws {
            try await report(until: .now + StoreLink.startTime)?.generation == NodeSettings.servingGeneration
        }
    }

    /// Ends the node and removes its directory.
    func discard() async throws {
        try await stop(until: .now + StoreLink.startTime)
        try Files.remove(directory.path)
    }
}
