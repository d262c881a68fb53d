import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// The compiler enforces an enum case for every command, but not a decoder. These tests check the decoders.
@Suite struct CommandListTests {
    @Test func `every command file has a decoder with a unique number`() throws {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path
        let files = try FileManager.default.contentsOfDirectory(
            atPath: folder + "/../../Sources/StateMachine/Apply/Commands")
        #expect(Command.decoders.count == files.count { $0.hasSuffix("Command.swift") })
        #expect(Set(Command.decoders.map(\.number)).count == Command.decoders.count)
    }

    @Test func `released command numbers keep their feature level`() {
        let numbers: [UInt16: [Int]] = [
            0: Array(1...6), 2: Array(16...35), 3: [48, 49, 50, 51, 56, 57], 4: [64], 5: [65, 66, 67, 68],
            6: [69, 70, 71], 8: [80],
        ]
        for (level, known) in numbers {
            for number in known { #expect(CommandDecoder.byNumber[number]?.featureLevel == level) }
        }
    }
}
