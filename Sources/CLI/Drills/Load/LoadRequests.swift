import Client
import NIOCore
import Randomness

/// Generates the requests of one load client. The same seed always gives a client the same sequence.
///
/// The load generator shares its cores with the nodes that it measures and must be cheap, so requests are written
/// directly into byte buffers.
struct LoadRequests {
    private let options: LoadOptions
    private let endpoint: Endpoint
    /// The ids to read. Only `getMemory` uses them.
    private let ids: [String]
    private let vocabulary: [[UInt8]]
    private let value: [UInt8]
    private var generator: SplitMix64

    init(options: LoadOptions, endpoint: Endpoint, client: Int, ids: [String]) {
        self.options = options
        self.endpoint = endpoint
        self.ids = ids
        vocabulary = options.operation == .memory || options.operation == .fillMemory ? Vocabulary.words : []
        value = [UInt8](repeating: UInt8(ascii: "v"), count: options.sizeBytes)
        generator = SplitMix64(seed: options.seed &* 1_000_003 &+ UInt64(client))
    }

    /// - Parameter key: The key to use, or nil to choose one uniformly.
    mutating func next(key chosen: Int?) -> ByteBuffer {
        switch options.operation {
        case .memory, .fillMemory:
            let body = memoryBody(chosen ?? key())
            return request(
                "POST /api/v1/memories", "Content-Type: application/json\r\nContent-Length: \(body.count)\r\n", body)
        case .register, .fillRegister:
            return request(
                "PUT /cluster/v1/registers/\(LoadRequests.name(chosen ?? key()))",
                "Content-Type: application/octet-stream\r\nContent-Length: \(value.count)\r\n", value)
        case .getRegister:
            return request("GET /cluster/v1/registers/\(LoadRequests.name(chosen ?? key()))", "", [])
        case .getMemory:
            let id = ids[Int(generator.next() % UInt64(ids.count))]
            return request("GET /api/v1/memories/\(id)", "", [])
        }
    }

    static func name(_ key: Int) -> String {
        let digits = String(key)
        return "key-" + String(repeating: "0", count: max(0, 8 - digits.count)) + digits
    }

    private mutating func key() -> Int { Int(generator.next() % UInt64(options.keys)) }

    private func request(_ line: String, _ headers: String, _ body: [UInt8]) -> ByteBuffer {
        var buffer = ByteBuffer()
        buffer.reserveCapacity(192 + headers.utf8.count + body.count)
        let line = endpoint.pathPrefix.isEmpty ? line : line.replacing(" ", with: " " + endpoint.pathPrefix)
        buffer.writeString("\(line) HTTP/1.1\r\nHost: \(endpoint.hostHeader)\r\n")
        if let key = options.apiKey { buffer.writeString("X-API-Key: \(key)\r\n") }
        buffer.writeString(headers)
        buffer.writeString("\r\n")
        buffer.writeBytes(body)
        return buffer
    }

    /// Builds a JSON body with a title unique to the key and random content of the requested size. No part of it needs
    /// escaping.
    private mutating func memoryBody(_ key: Int) -> [UInt8] {
        var body: [UInt8] = []
        body.reserveCapacity(options.sizeBytes + 96)
        body.append(contentsOf: #"{"content":""#.utf8)
        appendWords(to: &body, bytes: options.sizeBytes)
        body.append(contentsOf: #"","namespace":""#.utf8)
        body.append(contentsOf: options.namespace.utf8)
        body.append(contentsOf: #"","title":"t"#.utf8)
        body.append(contentsOf: String(key).utf8)
        for _ in 0..<options.titleWords {
            body.append(UInt8(ascii: " "))
            body.append(contentsOf: vocabulary[Int(generator.next() % UInt64(vocabulary.count))])
        }
        body.append(contentsOf: #""}"#.utf8)
        return body
    }

    private mutating func appendWords(to body: inout [UInt8], bytes: Int) {
        let end = body.count + bytes
        while body.count < end {
            let random = generator.next()
            body.append(contentsOf: vocabulary[Int(random % UInt64(vocabulary.count))])
            body.append(UInt8(ascii: " "))
        }
        body.removeLast(body.count - end)
        // Content must not be only whitespace, even at a size of one byte.
        body[end - 1] = UInt8(ascii: "x")
    }
}

/// Words for titles and contents: pronounceable, 4 to 9 letters, all different.
private enum Vocabulary {
    static let words: [[UInt8]] = {
        let starts = ["ba", "ce", "di", "fo", "gu", "ka", "le", "mi", "no", "ru", "sa", "te", "vi", "wo", "zu", "pra"]
        let middles = [
            "ra", "le", "ni", "mo", "tu", "sha", "ve", "ki", "do", "lu", "ban", "cel", "dir", "fon", "gul", "per",
        ]
        let ends = ["n", "st", "ra", "lo", "mi", "te", "ns", "ck", "rd", "ve", "ly", "sh", "x", "ff", "dor", "zen"]
        var words: [[UInt8]] = []
        for start in starts {
            for middle in middles {
                for end in ends { words.append(Array((start + middle + end).utf8)) }
            }
        }
        return words
    }()
}
