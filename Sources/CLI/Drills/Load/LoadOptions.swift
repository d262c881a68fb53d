import Client
import ClusterTools
import Posix

/// The kind of request to send. A run sends only one kind, so that its latencies are comparable.
public enum LoadOperation: String, Sendable, CaseIterable {
    /// `POST /api/v1/memories`: title and content, keys chosen uniformly.
    case memory
    /// `PUT /cluster/v1/registers/{key}`: sets a register (a small value stored under a key), keys chosen uniformly.
    case register
    /// `GET /api/v1/memories/{id}`, linearizable, IDs chosen uniformly among those that `fillMemory` stored.
    case getMemory = "get-memory"
    /// `GET /cluster/v1/registers/{key}`, linearizable.
    case getRegister = "get-register"
    /// Stores every memory of the key space once, then ends.
    case fillMemory = "fill-memory"
    /// Sets every register of the key space once, then ends.
    case fillRegister = "fill-register"

    /// Whether the run ends once every key has been written, instead of after a fixed time.
    public var isFill: Bool { self == .fillMemory || self == .fillRegister }
}

/// The targets, workload and duration of a load run.
public struct LoadOptions: Hashable, Sendable {
    /// The nodes to send requests to. Clients are distributed evenly over them, with one connection each.
    public var endpoints: [Endpoint]
    /// The number of closed-loop clients, 1…4096. Each sends its next request after it receives the previous response.
    public var clients: Int
    /// The duration of the measurement. For a fill, this is only an upper limit.
    public var seconds: Double
    /// The time before the measurement during which operations are not counted.
    public var warmupSeconds: Double
    public var operation: LoadOperation
    /// The size of each memory's content or register's value.
    public var sizeBytes: Int
    /// Size of the key space.
    public var keys: Int
    /// The number of words from a shared vocabulary in each title, in addition to its unique word. Storing a memory
    /// searches for similar titles, and each shared word gives that search more titles to rank.
    public var titleWords: Int
    public var seed: UInt64
    /// Seconds after which an operation counts as an error.
    public var timeoutSeconds: Double
    /// The namespace of the memories. It must need no escaping in JSON or in a query.
    public var namespace = "load"
    public var apiKey: String?

    public static let clientsMax = 4096
    public static let sizeBytesMax = 65_536
    public static let keysMax = 10_000_000
    public static let secondsMax = 3600.0
    public static let titleWordsMax = 8

    public init(
        endpoints: [Endpoint], clients: Int = 64, seconds: Double = 5, warmupSeconds: Double = 0.5,
        operation: LoadOperation = .memory, sizeBytes: Int = 256, keys: Int = 100_000, titleWords: Int = 0,
        seed: UInt64 = 1, timeoutSeconds: Double = 5
    ) {
        self.endpoints = endpoints
        self.clients = clients
        self.seconds = seconds
        self.warmupSeconds = warmupSeconds
        self.operation = operation
        self.sizeBytes = sizeBytes
        self.keys = keys
        self.titleWords = titleWords
        self.seed = seed
        self.timeoutSeconds = timeoutSeconds
    }

    /// Checks that every option is within its limits.
    /// - Throws: An error that names the option and its limits.
    public func validate() throws(ToolError) {
        func require(_ isRight: Bool, _ text: String) throws(ToolError) {
            if !isRight { throw ToolError(text) }
        }
        try require(!endpoints.isEmpty, "--endpoints must name at least one node")
        try require(
            !namespace.isEmpty
                && namespace.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/-_".contains($0)) },
            "--namespace may contain only letters, digits, '/', '-' and '_'")
        try require(
            (1...LoadOptions.clientsMax).contains(clients),
            "--clients must be 1 to \(LoadOptions.clientsMax) (got \(clients))")
        try require(
            seconds > 0 && seconds <= LoadOptions.secondsMax,
            "--seconds must be more than 0 and at most \(Int(LoadOptions.secondsMax)) (got \(seconds))")
        try require(
            warmupSeconds >= 0 && warmupSeconds <= LoadOptions.secondsMax,
            "--warmup must be 0 to \(Int(LoadOptions.secondsMax)) (got \(warmupSeconds))")
        try require(
            (1...LoadOptions.sizeBytesMax).contains(sizeBytes),
            "--size must be 1 to \(LoadOptions.sizeBytesMax) bytes (got \(sizeBytes))")
        try require(
            (1...LoadOptions.keysMax).contains(keys), "--keys must be 1 to \(LoadOptions.keysMax) (got \(keys))")
        try require(
            (0...LoadOptions.titleWordsMax).contains(titleWords),
            "--title-words must be 0 to \(LoadOptions.titleWordsMax) (got \(titleWords))")
        try require(
            timeoutSeconds > 0 && timeoutSeconds <= 600,
            "--timeout must be more than 0 and at most 600 seconds (got \(timeoutSeconds))")
    }
}
