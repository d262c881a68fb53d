import ClusterTools
import Foundation
import Posix
import Server
import Testing

/// What `mneme recover` wants to know of a directory before the cluster takes in another node for it.
struct SetAsideCheckTests {
    @Test func `links are followed, and one that leads nowhere is refused before the cluster is asked`() throws {
        let directory = try TemporaryDirectory(prefix: "mneme-set-aside")
        let data = URL(fileURLWithPath: directory.path).resolvingSymlinksInPath().path + "/data"
        #expect(try SetAsideCheck.run(data) == data, "none is there yet")
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: false)
        try FileManager.default.createSymbolicLink(atPath: data + "-link", withDestinationPath: data)
        #expect(try SetAsideCheck.run(data + "-link/") == data)
        #expect(try SetAsideCheck.run(data + "/.") == data)
        try FileManager.default.removeItem(atPath: data)
        #expect(throws: SetAsideCheck.Problem.self) { try SetAsideCheck.run(data + "-link") }
        try directory.remove()
    }
}
