import Foundation

/// A text file of commands for a cluster of cores, in blocks that are each followed by their expected output.
///
///     # a comment
///     campaign 1
///     settle
///     ----
///     expected output of the two commands
///
/// A blank line ends a block. This type parses the file format but does not interpret the commands.
struct DialogueScript {
    struct Block {
        /// The comment lines before the block, verbatim.
        var comments: [String]
        var commands: [String]
        var expected: [String]
    }

    struct Problem: Error, CustomStringConvertible {
        var description: String
    }

    static let separator = "----"
    var blocks: [Block] = []
    /// Comments after the last block.
    var epilogue: [String] = []

    init(_ text: String) throws {
        var block = Block(comments: [], commands: [], expected: [])
        var isExpecting = false
        for line in text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init) {
            if isExpecting {
                if line.isEmpty {
                    blocks.append(block)
                    block = Block(comments: [], commands: [], expected: [])
                    isExpecting = false
                } else {
                    block.expected.append(line)
                }
            } else if line == Self.separator {
                guard !block.commands.isEmpty else { throw Problem(description: "a block without commands") }
                isExpecting = true
            } else if line.hasPrefix("#") {
                guard block.commands.isEmpty else { throw Problem(description: "a comment inside a block: \(line)") }
                block.comments.append(line)
            } else if !line.isEmpty {
                block.commands.append(line)
            } else if !block.commands.isEmpty {
                throw Problem(description: "no \(Self.separator) after: \(block.commands.joined(separator: "; "))")
            }
        }
        if isExpecting { blocks.append(block) }
        guard isExpecting || block.commands.isEmpty else {
            throw Problem(description: "no \(Self.separator) at the end")
        }
        if !isExpecting { epilogue = block.comments }
    }

    var text: String {
        var lines: [String] = []
        for block in blocks {
            lines += block.comments + block.commands + [Self.separator] + block.expected + [""]
        }
        lines += epilogue
        while lines.last?.isEmpty == true { lines.removeLast() }
        return lines.joined(separator: "\n") + "\n"
    }

    /// Returns a diff based on the longest common subsequence. `-` marks lines only in `wanted`, and `+` lines only in
    /// `found`.
    static func difference(_ wanted: [String], _ found: [String]) -> [String] {
        let changes = found.difference(from: wanted)
        var removed: Set<Int> = []
        var inserted: Set<Int> = []
        for change in changes {
            switch change {
            case .remove(let offset, _, _): removed.insert(offset)
            case .insert(let offset, _, _): inserted.insert(offset)
            }
        }
        var lines: [String] = []
        var next = 0
        for (offset, line) in wanted.enumerated() {
            if removed.contains(offset) {
                lines.append("- \(line)")
                continue
            }
            while inserted.contains(next) {
                lines.append("+ \(found[next])")
                next += 1
            }
            lines.append("  \(line)")
            next += 1
        }
        while next < found.count {
            lines.append("+ \(found[next])")
            next += 1
        }
        return lines
    }
}
