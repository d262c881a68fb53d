import ClusterTools
import Foundation
import PersonalNode
import Posix
import StoreAccess
import TextFormats

/// Records which messages capture has sent from this machine, to any store.
///
/// A store cannot know of an erasure elsewhere. Capture therefore sends a message that its namespace lacks only if it
/// was never sent before. The log is outside the personal store, so that it outlasts a replacement of that store.
/// Its first line has the time of its start, and each further line is a hash.
package struct DeliveryLog {
    /// The longest time between the last message of a turn and its capture.
    private static let delaySecondsMax: Int64 = 600

    static var directory: String {
        // Not `$XDG_STATE_HOME`, because clients differ in the variables that they pass on.
        PersonalDirectory.home(ProcessInfo.processInfo.environment) + "/.local/state/mneme"
    }

    private static var path: String { directory + "/deliveries" }

    private let start: Instant
    private let conversation: Conversation
    private let destination: String
    /// A hash of the text up to each message, which identifies a copy that has other ids.
    private var prefixes: [String] = []
    private var marks: Set<ArraySlice<UInt8>>

    /// Starts the log, unless it exists.
    package static func begin(at time: Instant? = nil) throws {
        guard !Files.exists(path) else { return }
        try prepare()
        let draft = "\(path).\(getpid())"
        defer { unlink(draft) }
        try Files.write("\(time.map { Timestamp.text($0) } ?? Now.text)\n", to: draft)
        guard link(draft, path) == 0 || errno == EEXIST else { throw ToolError("create \(path)", errno: errno) }
    }

    /// Waits for other captures of a session, and holds the lock until the process ends. Otherwise an older copy
    /// could replace messages that count as delivered.
    package static func lock(_ transcript: String) async throws {
        try prepare()
        let session = Rollouts.Name(Files.name(transcript))?.session ?? transcript
        _ = try await Files.lock("\(path)-\(session.fingerprint.prefix(1)).lock")
    }

    private static func prepare() throws {
        try HomeOwnershipCheck.check(creating: directory)
        try Files.makeDirectories(directory)
        guard chmod(directory, 0o700) == 0 else { throw ToolError("restrict access to \(directory)", errno: errno) }
    }

    /// - Parameter destination: identifies the store and the namespace.
    init(of conversation: Conversation, to destination: String) throws {
        // Without a log, this capture follows a turn, which is new.
        let last = conversation.messages.last?.time?.previous
        try Self.begin(at: last.flatMap { (0...Self.delaySecondsMax).contains(Now.seconds - $0.seconds) ? $0 : nil })
        let lines = try Input.bytes(of: Self.path).split(separator: UInt8(ascii: "\n"))
        let header = String(decoding: lines.first ?? [], as: UTF8.self)
        guard let start = Timestamp.instant(header) else {
            throw ToolError("\(Self.path) is damaged; remove it, and capture goes on with the next turn")
        }
        self.start = start
        self.conversation = conversation
        self.destination = destination
        marks = Set(lines)
        for message in conversation.messages { prefixes.append(((prefixes.last ?? "") + message.text).fingerprint) }
    }

    /// The time until which an earlier release or another machine may have captured the conversation.
    var unknownUntil: Instant? {
        conversation.endOfTurns(by: start).flatMap { conversation.hasMessage(until: $0) ? $0 : nil }
    }

    /// Returns the pieces that may have reached a store.
    /// - Parameter mayRetry: leaves out those whose only attempts went to this destination, and failed.
    func sentPieces(mayRetry: Bool) -> [Conversation.Piece] {
        // Within one conversation the keys decide, because a user can take a turn back and then repeat it.
        let copied = prefixes.lastIndex { has($0) && !has(conversation.id + $0) } ?? -1
        return conversation.pieces.filter {
            $0.message <= copied || $0.keys.contains(where: has)
                || (has("tried " + $0.key) && !(mayRetry && has(destination + $0.key)))
        }
    }

    /// Notes pieces that are left out, and returns whether that is new for the destination.
    mutating func noteWithheld(_ keys: [String]) throws -> Bool {
        let notices = keys.suffix(1).map { "withheld \(destination) \($0)" }
        let isNew = !notices.allSatisfy(has)
        try add(keys + notices)
        return isNew
    }

    /// Call it before sending, because a request that fails may still take effect.
    mutating func noteAttempt() throws {
        try add(conversation.pieces.map(\.key).filter { !has($0) }.flatMap { [destination + $0, "tried " + $0] })
    }

    mutating func noteDelivery(except refused: Set<String>) throws {
        let keys = conversation.pieces.map(\.key).filter { !refused.contains($0) }
        try add(
            keys + prefixes.suffix(refused.isEmpty ? 1 : 0).filter { !has($0) }.flatMap { [$0, conversation.id + $0] })
    }

    private func has(_ fact: String) -> Bool { marks.contains(ArraySlice(fact.fingerprint.utf8)) }

    private mutating func add(_ facts: [String]) throws {
        let new = facts.map(\.fingerprint).filter { marks.insert(ArraySlice($0.utf8)).inserted }
        guard !new.isEmpty else { return }
        // The first line break ends a line that a full disk has cut off.
        try Files.append("\n" + new.joinedLines, to: Self.path)
        try Files.sync(Self.path)
    }
}
