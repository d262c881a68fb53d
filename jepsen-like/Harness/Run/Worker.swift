import Client
import HistoryCheckers
import JSON

/// One client: one operation at a time, each noted before it is sent and after it is answered.
///
/// After an operation of unknown outcome the client takes a new process number, because that operation may still be
/// under way. It never retries by itself.
public struct Worker: Sendable {
    public let bed: TestBed
    public let number: Int
    public private(set) var process: Int
    /// The node that this client is beside; one that roams chooses anew for each operation.
    public private(set) var home: Int
    public private(set) var roams: Bool
    public var dice: Dice
    private let workerCount: Int
    private var connections: [Int: NodeConnection] = [:]

    public init(bed: TestBed, number: Int, of count: Int, roams: Bool) {
        self.bed = bed
        self.number = number
        self.roams = roams
        process = bed.sabotage == .sharedProcess ? 0 : number
        workerCount = count
        home = number % bed.database.founderCount
        dice = Dice(seed: bed.seed, stream: "worker \(number)")
    }

    /// Asks a node and notes both ends.
    /// - Parameters:
    ///   - input: what goes into the history as asked for.
    ///   - place: of the node; nil asks the one that this client is beside.
    ///   - shown: makes the noted result of the answer; as it is by default.
    @discardableResult
    public mutating func perform(
        _ function: String, key: String? = nil, _ input: JSONValue = .null, at place: Int? = nil,
        shown: (JSONValue) -> JSONValue = { $0 }, _ action: (NodeConnection) async -> Answer
    ) async -> Answer {
        let place = place ?? nextPlace()
        let connection = connection(to: place)
        return await perform(function, key: key, input, named: bed.database.name(of: place), shown: shown) {
            await action(connection)
        }
    }

    /// The same for whatever is asked.
    /// - Parameter node: as the history names it.
    @discardableResult
    mutating func perform(
        _ function: String, key: String? = nil, _ input: JSONValue = .null, named node: String,
        shown: (JSONValue) -> JSONValue = { $0 }, _ action: () async -> Answer
    ) async -> Answer {
        var event = Event(
            process: process, nanoseconds: 0, kind: .invoke, function: function, key: key, value: input, node: node)
        if bed.sabotage != .lateInvocations { bed.recorder.note(event) }
        let answer = await action()
        if bed.sabotage == .lateInvocations { bed.recorder.note(event) }
        event.value = .null
        switch answer {
        case .ok(let value, _, let index):
            event.kind = .ok
            event.value = shown(value)
            event.index = index
        case .mismatch:
            event.kind = .fail
            event.error = "mismatch"
        case .failed(let reason):
            event.kind = .fail
            event.error = reason
        case .unknown(let reason):
            event.kind = bed.sabotage == .unknownAsFailed ? .fail : .info
            event.error = reason
        }
        bed.recorder.note(event)
        if event.kind == .info { process += workerCount }
        return answer
    }

    public mutating func nextPlace() -> Int {
        roams ? Int.random(in: 0..<bed.database.founderCount, using: &dice) : home
    }

    /// Stays beside this node from now on.
    mutating func settle(at place: Int) { (home, roams) = (place, false) }

    /// Goes to another node for good.
    public mutating func move() { home = Int.random(in: 0..<bed.database.founderCount, using: &dice) }

    public mutating func connection(to place: Int) -> NodeConnection {
        if let connection = connections[place] { return connection }
        let connection = NodeConnection(bed.database.endpoint(of: place))
        connections[place] = connection
        return connection
    }
}
