import ClusterTools
import Foundation
import Posix
import Server
import Testing

/// The check that `mneme recover` runs on a data directory before it adds a replacement node to the cluster.
struct SetAsideCheckTests {
    @Test func `symbolic links are resolved, and a dangling link is refused`() throws {
        let directory = try TemporaryDirectory(prefix: "mneme-set-aside")
        let data = URL(fileURLWithPath: directory.path).resolvingSymlinksInPath().path + "/data"
        #expect(try SetAsideCheck.run(data) == data, "the directory does not exist yet")
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: false)
        try FileManager.default.createSymbolicLink(atPath: data + "-link", withDestinationPath: data)
        #expect(try SetAsideCheck.run(data + "-link/") == data)
        #expect(try SetAsideCheck.run(data + "/.") == data)
        try FileManager.default.removeItem(atPath: data)
        #expect(throws: SetAsideCheck.Problem.self) { try SetAsideCheck.run(data + "-link") }
        try directory.remove()
    }
}
