import Client
import ClusterTools
import Foundation
import JSON
import Posix
import TestSupport
import Testing

/// Helpers for the tests of small disks and node files.
enum Storage {
    /// Each entry is compressed separately, so reusing the same random bytes saves no space.
    private static let noise = Array(SingleNode.noise(60_000).utf8)
    static let shortLog = ["--segment-bytes", "9437184", "--checkpoint-bytes", "200000", "--keep-entries", "5"]

    static func value(_ number: Int) -> [UInt8] { Array("value \(number) ".utf8) + noise }

    static func text(_ path: String) throws -> String { try String(contentsOfFile: path, encoding: .utf8) }
}

extension MemoryClient {
    func fetched(_ target: String, from index: Int = 0) async throws -> HTTPResponse {
        try await sendOnce(ClientRequest(method: "GET", target: target), to: index, timeoutMilliseconds: 20_000)
            .response
    }

    func putLarge(_ number: Int, key: Int? = nil, to index: Int = 0) async throws -> HTTPResponse {
        let request = ClientRequest(
            method: "PUT", target: "/cluster/v1/registers/r\(key ?? number)", body: Storage.value(number))
        return try await sendOnce(request, to: index, timeoutMilliseconds: 20_000).response
    }

    /// Writes registers of 60 KB. Retries through elections, but fails if a write is rejected for lack of disk space.
    nonisolated func writeLarge(_ numbers: Range<Int>, keyCount: Int = .max, to index: Int = 0) async throws {
        for number in numbers {
            try await waitUntil("register \(number) is written", within: .seconds(60)) {
                let reply = try await putLarge(number, key: number % keyCount, to: index)
                try #require(!reply.bodyText.contains("nearly full"), "\(number): \(reply.bodyText)")
                return reply.status == 200
            }
        }
    }

    func expectLarge(_ numbers: Range<Int>, from index: Int = 0) async throws {
        for number in numbers {
            let reply = try await fetched("/cluster/v1/registers/r\(number)", from: index)
            let isRight = reply.bodyBytes == Storage.value(number)
            try #require(isRight, "\(number): \(reply.bodyText.prefix(200))")
        }
    }

    func storage(of index: Int = 0) async throws -> JSONValue {
        try await status(of: index).document["storage"] ?? .null
    }
}

extension SmallDisk {
    /// Fills the remaining free space, as another program might.
    func fill() throws {
        let descriptor = open("\(path)/ballast", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        try #require(descriptor >= 0)
        defer { close(descriptor) }
        let zeros = [UInt8](repeating: 0, count: 1 << 20)
        while write(descriptor, zeros, zeros.count) > 0 {}
    }

    /// Runs three nodes whose data directories are symlinks to mount points of the given size.
    static func withCluster(mebibytes: Int, _ body: (RealCluster, [SmallDisk]) async throws -> Void) async throws {
        let disks = try (0..<3).map { _ in try mountBlocking(mebibytes: mebibytes) }
        defer { for disk in disks { #expect(throws: Never.self) { try disk.remove() } } }
        func link(_ layout: ClusterLayout) throws {
            for (member, disk) in zip(layout.members, disks) {
                try FileManager.default.createDirectory(atPath: member.directory, withIntermediateDirectories: true)
                try FileManager.default.createSymbolicLink(atPath: member.dataDirectory, withDestinationPath: disk.path)
            }
        }
        try await RealCluster.run(nodes: 3, serveArguments: Storage.shortLog, prepare: link) {
            try await body($0, disks)
        }
    }
}
