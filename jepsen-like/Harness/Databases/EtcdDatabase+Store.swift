import Client
import Foundation
import JSON

/// Implements registers and sets on etcd's JSON gateway.
///
/// A write that was sent but got no successful response counts as unknown, because etcd's errors do not guarantee that
/// it had no effect.
extension EtcdDatabase {
    public func perform(_ operation: StoreOperation, on connection: NodeConnection) async -> OperationResult {
        switch operation {
        // etcd has no lease-based reads.
        case .read(let key), .readLeased(let key):
            await read(key, isSerializable: options.readsAreSerializable, connection)
        case .write(let key, let value, .always):
            await change(
                "/v3/kv/put", ["key": Self.base64Encoded(key), "value": Self.base64Encoded(value.text)], connection)
        case .write(let key, let value, .absent): await compareAndSet(key, value, version: 0, connection)
        case .write(let key, let value, .version(let version)):
            await compareAndSet(key, value, version: version, connection)
        case .add(let element, let set):
            await change(
                "/v3/kv/put", ["key": Self.base64Encoded("\(set)/\(element)"), "value": Self.base64Encoded("1")],
                connection)
        case .elements(let set): await elements(of: set, connection)
        }
    }

    private static func base64Encoded(_ text: String) -> JSONValue { .string(Data(text.utf8).base64EncodedString()) }
    private static func base64Decoded(_ value: JSONValue?) -> String? {
        value?.stringValue.flatMap { Data(base64Encoded: $0) }.map { String(decoding: $0, as: UTF8.self) }
    }
    private static func revision(_ body: JSONValue) -> UInt64? {
        body["header"]?["revision"]?.stringValue.flatMap { UInt64($0) }
    }

    private func read(_ key: String, isSerializable: Bool, _ connection: NodeConnection) async -> OperationResult {
        let (body, problem) = await post(
            "/v3/kv/range", ["key": Self.base64Encoded(key), "serializable": .bool(isSerializable)], connection)
        guard let body else { return .failed(problem) }
        guard let row = body["kvs"]?.arrayValue?.first else {
            return .ok(.null, version: nil, index: Self.revision(body))
        }
        guard let text = Self.base64Decoded(row["value"]), let value = JSONValue(bytes: Array(text.utf8)) else {
            return .ok(
                .string("a value that was never written: \(row.text.prefix(200))"), version: nil,
                index: Self.revision(body))
        }
        let version = row["mod_revision"]?.stringValue.flatMap { UInt64($0) }
        return .ok(value, version: version, index: Self.revision(body))
    }

    private func elements(of set: String, _ connection: NodeConnection) async -> OperationResult {
        let query: JSONValue = [
            "key": Self.base64Encoded("\(set)/"), "range_end": Self.base64Encoded("\(set)0"), "keys_only": true,
            "serializable": .bool(options.readsAreSerializable),
        ]
        let (body, problem) = await post("/v3/kv/range", query, connection)
        guard let body else { return .failed(problem) }
        let names = (body["kvs"]?.arrayValue ?? []).compactMap {
            Self.base64Decoded($0["key"])?.dropFirst(set.count + 1)
        }
        return .ok(.array(names.map { .string(String($0)) }), version: nil, index: Self.revision(body))
    }

    private func change(_ path: String, _ body: JSONValue, _ connection: NodeConnection) async -> OperationResult {
        let (result, problem) = await post(path, body, connection)
        guard let result else { return problem.hasPrefix("cannot connect") ? .failed(problem) : .unknown(problem) }
        return .ok(.null, version: Self.revision(result), index: Self.revision(result))
    }

    private func compareAndSet(
        _ key: String, _ value: JSONValue, version: UInt64, _ connection: NodeConnection
    ) async -> OperationResult {
        let body: JSONValue = [
            "compare": [
                [
                    "key": Self.base64Encoded(key), "target": "MOD", "result": "EQUAL",
                    "mod_revision": .string("\(version)"),
                ]
            ],
            "success": [["request_put": ["key": Self.base64Encoded(key), "value": Self.base64Encoded(value.text)]]],
        ]
        let (result, problem) = await post("/v3/kv/txn", body, connection)
        guard let result else { return problem.hasPrefix("cannot connect") ? .failed(problem) : .unknown(problem) }
        guard result["succeeded"]?.boolValue == true else { return .mismatch }
        return .ok(.null, version: Self.revision(result), index: Self.revision(result))
    }

    private func post(_ path: String, _ body: JSONValue, _ connection: NodeConnection) async -> (JSONValue?, String) {
        do throws(ExchangeError) {
            let response = try await connection.send(.post(path, body), within: MnemeDatabase.requestTimeout)
            guard response.status == 200 else { return (nil, "\(response.status) \(response.bodyText.prefix(200))") }
            guard let value = JSONValue(bytes: response.bodyBytes) else {
                return (nil, "a response that is not JSON: \(response.bodyText.prefix(200))")
            }
            return (value, "")
        } catch {
            return (nil, error.description)
        }
    }
}
