import Import
import JSON
import Posix
import StoreAccess

/// The files of Codex sessions, which Codex calls rollouts.
///
/// After an edited prompt or a fork, Codex starts a file with only the new turns. The `history_base` in its header
/// names the file that has the earlier ones, which can have a base too.
package struct Rollouts {
    /// The parts of `rollout-TIME-SESSION.jsonl`, and of `rollout-TIME-SESSION_CONTINUATION.jsonl` after an edit.
    struct Name {
        private static let prefixLength = "rollout-2026-03-09T10-15-00-".count

        let session: String
        let continuationID: String?
        /// Orders the files of one session.
        let order: String

        init?(_ name: String) {
            let ids = name.dropFirst(Self.prefixLength).prefix { $0 != "." }.split(separator: "_").map(String.init)
            guard name.hasPrefix("rollout-"), name.hasSuffix(".jsonl"), let first = ids.first else { return nil }
            session = first
            continuationID = ids.dropFirst().last
            // A UUID of version 7 begins with its time. The time in the name is local, so it can go back.
            order = continuationID.map { $0.dropFirst(14).first == "7" ? $0 : name } ?? ""
        }

        var id: String { continuationID ?? session }
    }

    private static let folderNames = ["sessions", "archived_sessions"]

    private var byID: [String: ExportFile] = [:]
    /// The order of each session's newest file in the input.
    private var newest: [String: String] = [:]
    private var searchedFolders = Set<String>()

    /// Returns the path of each session's newest file in Codex's home folder, by the session's id.
    package static func newestPaths(in home: String) throws -> [String: String] {
        let files = try folderNames.map { "\(home)/\($0)" }.filter(Files.isDirectory)
            .flatMap { try ExportFile.all(at: $0) }
        var rollouts = Rollouts()
        rollouts.add(input: files)
        var paths: [String: String] = [:]
        for file in files where !rollouts.isSuperseded(file) {
            if let name = Name(file.name) { paths[name.session] = file.path }
        }
        return paths
    }

    mutating func add(input files: [ExportFile]) {
        index(files)
        for name in files.compactMap({ Name($0.name) }) {
            newest[name.session] = max(name.order, newest[name.session] ?? "")
        }
    }

    /// Whether the input has a newer file of the same session.
    func isSuperseded(_ file: ExportFile) -> Bool {
        Name(file.name).map { $0.order < newest[$0.session] ?? "" } ?? false
    }

    /// Reads the files that come before `file`, whose first record is `header`.
    /// - Returns: The transcript to continue, and what could not be read.
    mutating func history(before file: ExportFile, _ header: JSONValue) -> (Transcript, problems: [ToolError]) {
        var transcript = Transcript()
        var problems: [ToolError] = []
        var bases: [(file: ExportFile, end: Int)] = []
        var link = CodexSession.isInternal(header["payload"]) ? nil : header["payload"]?["history_base"]
        do throws(ToolError) {
            while let id = link?["thread_id"]?.stringValue {
                guard let base = try find(id, near: file), base.name != file.name,
                    !bases.contains(where: { $0.file.name == base.name })
                else {
                    throw ToolError("the earlier turns of \(file.path) are missing: put rollout-*\(id).jsonl beside it")
                }
                bases.append((base, min(link?["end_ordinal_exclusive"]?.integerValue ?? .max, bases.last?.end ?? .max)))
                var records = try RecordReader(base)
                link = try records.next()?["payload"]?["history_base"]
            }
        } catch {
            problems.append(error)
        }
        for (base, end) in bases.reversed() {
            do { try Self.read(base, until: end, into: &transcript) } catch { problems.append(error) }
            if Name(base.name)?.session != Name(file.name)?.session { transcript.codex.endOtherSession() }
        }
        // These have none of the session's turns, so one that cannot be read loses nothing.
        try? readAbandoned(before: file, except: bases.map(\.file.name), into: &transcript)
        transcript.codex.beginFile(continuationID: Name(file.name)?.continuationID)
        return (transcript, problems)
    }

    /// Reads the earlier files of a session that an edit has replaced as a whole. An earlier release may have stored them.
    private mutating func readAbandoned(
        before file: ExportFile, except bases: [String], into transcript: inout Transcript
    ) throws(ToolError) {
        guard let name = Name(file.name), name.continuationID != nil else { return }
        if let first = try find(name.session, near: file) { index([first]) }
        for other in byID.values where !bases.contains(other.name) {
            guard let earlier = Name(other.name), earlier.session == name.session, earlier.order < name.order else {
                continue
            }
            var abandoned = Transcript()
            try Self.read(other, until: 0, into: &abandoned)
            transcript.codex.discard(abandoned.codex)
        }
    }

    /// - Throws: the first damage before `end`, after reading the other records.
    private static func read(_ base: ExportFile, until end: Int, into transcript: inout Transcript) throws(ToolError) {
        transcript.codex.beginFile(continuationID: Name(base.name)?.continuationID, end: end)
        var records = try RecordReader(base)
        var damage: ToolError?
        var isComplete = end <= 0
        while true {
            do {
                guard let record = try records.next() else { break }
                transcript.add(record)
                isComplete = isComplete || record.integer("ordinal") >= end - 1
            } catch {
                if !isComplete { damage = damage ?? error }
            }
        }
        if let damage { throw damage }
        guard isComplete else { throw ToolError("\(base.path) ends before the turn from which its session continues") }
    }

    /// Looks in the input, and then in Codex's folders or else beside the file.
    private mutating func find(_ id: String, near file: ExportFile) throws(ToolError) -> ExportFile? {
        guard byID[id] == nil, Files.exists(file.location) else { return byID[id] }
        let labels = file.location.split(separator: "/").map(String.init)
        guard let depth = labels.lastIndex(where: Self.folderNames.contains) else {
            let folder = Files.parent(file.location)
            return try Files.names(in: folder).first { Name($0)?.id == id }.flatMap { .onDisk(folder + "/" + $0) }
        }
        for name in Self.folderNames {
            let folder = "/" + (labels[..<depth] + [name]).joined(separator: "/")
            if searchedFolders.insert(folder).inserted, Files.exists(folder) { index(try ExportFile.all(at: folder)) }
        }
        return byID[id]
    }

    private mutating func index(_ files: [ExportFile]) {
        for file in files {
            if let name = Name(file.name) { byID[name.id] = file }
        }
    }
}
