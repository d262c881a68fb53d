import Foundation
import JSON
import Randomness

/// Corrupts a file on one node by flipping bits or truncating it.
///
/// The node must either behave correctly or refuse to start, in which case it is rebuilt from its peers as an operator
/// would do. Another node is corrupted only after the first has recovered.
public struct CorruptionNemesis: Nemesis {
    public let name = "corruption"
    public let summary = "bits are flipped, or a file is truncated, on one node's disk"
    public let holdMilliseconds = 0...300
    public init() {}

    public func skipReason(in bed: TestBed) async -> String? {
        if let mneme = bed.mneme, mneme.initialMemberCount < 3 {
            return "a cluster of fewer than three nodes cannot lose a replica"
        }
        return needsMneme(bed)
    }

    public func inject(_ bed: TestBed, _ rng: inout SplitMix64) async throws(HarnessError) -> InjectedFault? {
        guard let mneme = bed.mneme, let nodeIndex = await Targets.one(bed, &rng) else { return nil }
        // All nodes must be running, so that the corrupted copy is the only one that is lost.
        guard Targets.running(bed).count == mneme.initialMemberCount else { return nil }
        try await mneme.nodes[nodeIndex].kill()
        guard let damage = try Self.damage(mneme.dataDirectory(of: nodeIndex), &rng) else {
            try await mneme.start(nodeIndex)
            return nil
        }
        return InjectedFault(nodes: [nodeIndex], detail: damage) { () async throws(HarnessError) in
            try await mneme.start(nodeIndex)
            mneme.nodes[nodeIndex].allowExit()
            let refused = try await mneme.repair(nodeIndex)
            return ["damage": damage, "refused_to_start": .bool(refused)]
        }
    }

    /// Corrupts one random file in the directory.
    /// - Returns: A description of the file and the damage, or nil if there is no non-empty file.
    static func damage(_ directory: String, _ rng: inout SplitMix64) throws(HarnessError) -> JSONValue? {
        // Skip spare files and lock files, which hold no data.
        let files = RunDirectory.files(below: directory).filter {
            !$0.hasSuffix(".tmp") && !$0.hasSuffix("lock") && hasBytes($0)
        }
        guard !files.isEmpty else { return nil }
        let path = rng.pick(files)
        guard var bytes = FileManager.default.contents(atPath: path), !bytes.isEmpty else {
            throw HarnessError("cannot read \(path)")
        }
        let name = String(path.dropFirst(directory.count + 1))
        let what: String
        if rng.chance(1, of: 3) {
            let kept = Int.random(in: 0..<bytes.count, using: &rng)
            what = "cut from \(bytes.count) to \(kept) bytes"
            bytes = bytes.prefix(kept)
        } else {
            let used = bytes.lastIndex { $0 != 0 } ?? 0
            let drawn = (0..<Int.random(in: 1...3, using: &rng)).map { _ in Int.random(in: 0...used, using: &rng) }
            // Use each offset only once, because a second flip could undo the first.
            let offsets = Set(drawn).sorted()
            for offset in offsets { bytes[offset] ^= 1 << UInt8.random(in: 0..<8, using: &rng) }
            what = "bits flipped at \(offsets.map(String.init).joined(separator: ", "))"
        }
        try Self.overwrite(path, bytes)
        return ["file": .string(name), "damage": .string(what)]
    }

    private static func hasBytes(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_size > 0
    }

    /// Overwrites the file and restores its timestamps, because real disk corruption does not change them.
    private static func overwrite(_ path: String, _ bytes: Data) throws(HarnessError) {
        var status = stat()
        guard stat(path, &status) == 0 else { throw HarnessError("cannot stat \(path)") }
        do { try bytes.write(to: URL(fileURLWithPath: path)) } catch {
            throw HarnessError("cannot write \(path): \(error)")
        }
        let times = [status.st_atim, status.st_mtim]
        guard utimensat(AT_FDCWD, path, times, 0) == 0 else { throw HarnessError("cannot set the times of \(path)") }
    }
}
