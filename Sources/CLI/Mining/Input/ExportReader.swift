import Import
import JSON
import Posix
import StoreAccess

/// Finds the conversations in files, folders and archives, and passes them on one at a time.
///
/// A file's records decide its format. A damaged file or record is reported, and the others are still read.
final class ExportReader {
    /// An export may be an archive of archives, inside a folder.
    private static let nestingMax = 2

    /// The value of `--format`, or nil to read every format.
    private let wanted: MineFormat?
    private let messagesMin: Int
    private let miner: Miner
    private var foundCount = 0
    private var rollouts = Rollouts()
    /// A format that was found but is not the wanted one.
    private var unwanted: MineFormat?
    /// The Slack workspace that was read last, and its folder.
    private var workspace: (folder: String, names: SlackWorkspace)?
    /// The Slack channel that is being read. Its days wait until it has `messagesMin` messages.
    private var channel = (folder: "", messages: 0, days: [Conversation]())

    init(format: MineFormat?, messagesMin: Int, into miner: Miner) {
        wanted = format
        self.messagesMin = messagesMin
        self.miner = miner
    }

    /// Reads the paths that the user gave. Nothing is read if one of them cannot be opened.
    func read(_ paths: [String]) async throws {
        let listed = try paths.map { try ExportFile.all(at: $0, marksIgnored: !miner.options.includesIgnored) }
        let inputs = withoutIgnored(listed)
        for files in inputs { rollouts.add(input: files) }
        for file in inputs.joined() where isNote(file) || file.hasExtension("zip") {
            miner.noteIDs.addInput(file.location)
        }
        var empty: [String] = []
        for (path, files) in zip(paths, inputs) {
            let before = foundCount + miner.summary.errors
            try await read(files, depth: 0)
            // A file argument without conversations is no error, because a glob such as `export/*.json` matches those
            // too.
            if foundCount + miner.summary.errors == before, files.first?.isNamed != true { empty.append(path) }
        }
        try await endChannel()
        try await miner.findStoredNotes(among: listed.joined().filter { $0.isIgnored && isNote($0) }.map(\.location))
        // A session can end before anything is said.
        if foundCount + miner.summary.errors == 0, !miner.options.isCapture { throw nothingFound(in: paths) }
        for path in empty { miner.fail(nothingFound(in: [path]).description) }
    }

    /// Leaves out and counts the files that Git ignores, unless they would not be read anyway.
    private func withoutIgnored(_ inputs: [[ExportFile]]) -> [[ExportFile]] {
        func isLeftOut(_ file: ExportFile) -> Bool {
            file.isIgnored && ExportFile.isReadable(name: file.name)
        }
        let wanted = Set(inputs.joined().filter { !$0.isIgnored }.map(\.location))
        miner.summary.ignored = Set(inputs.joined().filter(isLeftOut).map(\.location)).subtracting(wanted)
        return inputs.map { $0.filter { !isLeftOut($0) } }
    }

    private func nothingFound(in paths: [String]) -> ToolError {
        let expected =
            wanted?.expectation ?? "one of: " + MineFormat.allCases.map(\.expectation).joined(separator: "; ")
        let hint = unwanted.map { "; it looks like \($0.rawValue), so omit --format" } ?? ""
        let ignored = miner.summary.ignored.isEmpty ? "" : ". " + miner.summary.ignoredLines.joined(separator: "\n")
        return ToolError(
            "found no conversation or note in \(paths.joined(separator: ", ")): expected \(expected)\(hint)\(ignored)")
    }

    private func isNote(_ file: ExportFile) -> Bool {
        file.hasExtension("md", "markdown") || (file.isNamed && wanted == .markdown)
    }

    /// Reads the conversations among `files`, or else the notes, or else the archives. The notes and archives that
    /// accompany conversations are attachments.
    private func read(_ files: [ExportFile], depth: Int) async throws {
        let before = foundCount
        let lists = files.filter { SlackWorkspace.lists.contains($0.name) }.map { ($0.location, $0) }
        let listsByLocation = Dictionary(lists) { first, _ in first }
        var others: [ExportFile] = []
        for file in files {
            if rollouts.isSuperseded(file), accepts(.codex) {
                foundCount += 1
                continue
            }
            let mayHoldRecords = file.isNamed ? !isNote(file) : file.hasExtension("json", "jsonl", "ndjson")
            if mayHoldRecords, wanted != .markdown, try await readRecords(of: file, listsByLocation) { continue }
            others.append(file)
        }
        if foundCount == before, others.contains(where: isNote), accepts(.markdown) {
            for file in others where isNote(file) {
                if let note = reporting({ () throws(ToolError) in try Conversation(note: file, miner.noteIDs) }) {
                    try await pass(note)
                }
            }
            others.removeAll(where: isNote)
        }
        if foundCount == before, depth < Self.nestingMax {
            for file in others where file.hasExtension("zip") {
                let unpacked = reporting(file.unpacked) ?? []
                rollouts.add(input: unpacked)
                try await read(unpacked, depth: depth + 1)
            }
            others.removeAll { $0.hasExtension("zip") }
        }
        miner.summary.otherFiles += others.map(\.path)
    }

    /// - Returns: false if the file holds no conversation and is not damaged.
    private func readRecords(of file: ExportFile, _ lists: [String: ExportFile]) async throws -> Bool {
        guard var records = reporting({ () throws(ToolError) in try RecordReader(file) }) else { return true }
        var transcript = Transcript()
        var posts = [JSONValue]()
        var chat = MineFormat?.none
        var problems = [ToolError]()
        var unknownCount = 0
        while problems.count < Miner.shownErrorsMax {
            let record: JSONValue
            do {
                guard let next = try records.next() else { break }
                record = next
            } catch {
                problems.append(error)
                continue
            }
            for record in record["conversations"]?.arrayValue ?? [record] {
                chat = chat ?? MineFormat(chat: record)
                if let chat {
                    // For compatibility, `--format chatgpt` also reads a Claude export, and `--format claude` a ChatGPT
                    // one.
                    let format = wanted == .chatgpt || wanted == .claude ? wanted ?? chat : chat
                    guard accepts(format) else { return false }
                    try await pass(Conversation(chat: record, format))
                } else if SlackWorkspace.isPost(record) {
                    posts.append(record)
                } else {
                    if unknownCount == 0, record["type"] == "session_meta", accepts(.codex) {
                        let (history, damage) = rollouts.history(before: file, record)
                        transcript = history
                        problems += damage
                    }
                    transcript.add(record)
                    unknownCount += 1
                }
            }
        }
        var session = transcript.conversation
        if !problems.isEmpty { session?.mayLackRecords = true }
        reportIfUnrecognized(session, unknownCount: transcript.unknownCount, in: file)
        // A folder may hold any other JSON, valid or not.
        let isExpected =
            file.isNamed || file.name.hasPrefix("conversations") || file.hasExtension("jsonl") || Self.isDay(file)
        let isDay = !posts.isEmpty && session == nil && (Self.isDay(file) || wanted == .slack)
        guard chat != nil || session != nil || isDay || (isExpected && !problems.isEmpty) else { return false }
        report(problems, in: file, hasRecords: chat != nil || session != nil || isDay)
        if let session {
            guard accepts(session.format) else { return false }
            try await pass(session)
        } else if isDay {
            guard accepts(.slack) else { return false }
            // Part of a day must not replace the whole day that an earlier run stored.
            guard problems.isEmpty else {
                miner.summary.omit(.failed, posts.count)
                return true
            }
            try await add(day: posts, unknownCount: unknownCount, of: file, lists)
        }
        return true
    }

    private func reportIfUnrecognized(_ session: Conversation?, unknownCount: Int, in file: ExportFile) {
        let count = session?.omitted[.unknown] ?? unknownCount
        guard count > 0, session.map({ $0.messages.isEmpty && accepts($0.format) }) ?? miner.options.isCapture else {
            return
        }
        miner.fail(
            "no message was recognized in \(file.path), which has \(count) unknown records. The client's format may "
                + "have changed: upgrade Mneme, and run `mneme mine` on that file")
    }

    private static func isDay(_ file: ExportFile) -> Bool { file.stem.wholeMatch(of: /\d{4}-\d\d-\d\d/) != nil }

    private func report(_ problems: [ToolError], in file: ExportFile, hasRecords: Bool) {
        guard hasRecords else {
            return miner.fail("\(problems[0]). Only JSON exports, transcripts, ZIP archives and *.md notes can be read")
        }
        for problem in problems { miner.fail(problem.description) }
        if problems.count == Miner.shownErrorsMax {
            miner.fail("\(file.path) has too many errors, so the rest of it was not read: export it again")
        }
    }

    private func accepts(_ format: MineFormat) -> Bool {
        if wanted == nil || wanted == format || (wanted == .claude && format == .claudeCode) { return true }
        unwanted = unwanted ?? format
        return false
    }

    private func reporting<Value>(_ body: () throws(ToolError) -> Value) -> Value? {
        do { return try body() } catch {
            miner.fail(error.description)
            return nil
        }
    }

    private func pass(_ conversation: Conversation) async throws {
        var conversation = conversation
        conversation.isShort = conversation.format != .markdown && conversation.messages.count < messagesMin
        foundCount += 1
        try await miner.add(conversation)
    }

    // MARK: Slack

    private func add(
        day posts: [JSONValue], unknownCount: Int, of file: ExportFile, _ lists: [String: ExportFile]
    ) async throws {
        let folder = Files.parent(file.location)
        if folder != channel.folder {
            try await endChannel()
            channel.folder = folder
        }
        var day = names(in: Files.parent(folder), lists).conversation(
            posts, channel: Files.name(folder), day: file.stem)
        day.omit(.noText, count: unknownCount)
        foundCount += 1
        channel.messages += day.messages.count
        channel.days.append(day)
        guard channel.messages >= messagesMin else { return }
        for day in channel.days { try await miner.add(day) }
        channel.days = []
    }

    private func endChannel() async throws {
        for var day in channel.days {
            day.isShort = true
            try await miner.add(day)
        }
        channel = ("", 0, [])
    }

    /// Reads the lists of users and channels. They are also found on disk if the user named only one channel.
    private func names(in folder: String, _ lists: [String: ExportFile]) -> SlackWorkspace {
        if let workspace, workspace.folder == folder { return workspace.names }
        var names = SlackWorkspace()
        for list in SlackWorkspace.lists {
            guard let file = lists["\(folder)/\(list)"] ?? ExportFile.onDisk("\(folder)/\(list)") else { continue }
            do {
                var records = try RecordReader(file)
                while let record = try records.next() { names.add(record, from: list) }
            } catch {
                miner.fail(error.description)
            }
        }
        workspace = (folder, names)
        return names
    }
}
