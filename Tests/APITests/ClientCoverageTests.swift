import Foundation
import JSON
import Testing

@testable import API

/// Each operation of the OpenAPI document has a method in each client library, or is listed as left out.
struct ClientCoverageTests {
    private static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../"

    /// The public method that offers each operation.
    private static let swiftMethods: [String: String] = [
        "storeMemory": "store", "remember": "remember", "listMemories": "list", "updateMemory": "update",
        "deleteMemory": "delete", "correctMemory": "correct", "getHistory": "history", "revertMemory": "revert",
        "watch": "watch", "listLeases": "leases", "getMemory": "memory", "recall": "recall", "searchMemories": "search",
        "linkMemories": "link", "acquireLease": "acquireLease", "renewLease": "renewLease",
        "releaseLease": "releaseLease", "eraseMemory": "erase", "getErasure": "erasure", "listErasures": "erasures",
        "getStatus": "status", "listMembers": "members", "addMember": "addMember", "removeMember": "removeMember",
        "promoteMember": "promoteMember", "changeMembers": "changeMembers", "transferLeadership": "transferLeadership",
    ]
    private static let pythonMethods: [String: String] = [
        "storeMemory": "store", "remember": "remember", "listMemories": "list", "updateMemory": "update",
        "deleteMemory": "delete", "correctMemory": "correct", "getHistory": "history", "revertMemory": "revert",
        "watch": "watch", "listLeases": "leases", "getMemory": "get", "recallByBody": "recall",
        "archiveMemories": "forget_all", "forgetMemory": "forget", "acquireLease": "lease", "renewLease": "lease",
        "releaseLease": "lease",
        "writeRecords": "write", "readRecords": "read", "listSpaces": "spaces",
        "getContext": "context", "rememberMany": "remember_many", "listPending": "pending", "approve": "approve",
        "reject": "reject", "exportNamespace": "export_user",
    ]

    private static let leftOutOfSwift: [String] = [
        "recallByBody", "archiveMemories", "forgetMemory", "writeRecords", "readRecords", "listSpaces",
        "getContext", "rememberMany", "listPending", "approve", "reject", "exportNamespace",
    ]
    private static let leftOutOfPython: [String] = [
        "recall", "searchMemories", "linkMemories", "eraseMemory", "getErasure", "listErasures", "getStatus",
        "listMembers", "addMember", "removeMember", "promoteMember", "changeMembers", "transferLeadership",
    ]
    private static let leftOutOfBoth: [String] = [
        "listAgents", "registerAgent", "getBackup", "forgetPeer", "getRegister",
        "setRegister", "listWebhooks", "resendWebhook", "foundFleet", "addShard", "removeShard", "replaceShard",
        "getFleet", "listContradictions", "registerEntity", "findEntity", "invalidateLink", "walkGraph", "getTimeline",
        "unlinkMemories", "listLinks", "removePending", "getRetention", "setRetention", "planUndo", "listAudit",
        "listSigners", "registerSigner", "revokeSigner", "getSigner", "removeSubtreeRule", "listSubtreeRules",
        "setSubtreeRule", "whoAmI", "requireKeys", "listKeys", "createKey", "revokeKey", "rotateKey", "getLease",
        "purgeArchive", "listArchive", "getArchiveStats", "restoreMemory", "consolidateMemories", "forgetMemories",
        "collectExpired", "eraseRecords", "storeMemories", "promoteMemory", "getInbox", "notify", "startSession",
        "unsubscribeByQuery", "listSubscriptions", "subscribe", "unsubscribe", "releaseHold", "holdMoves", "beginMove",
        "abortMove", "getMove", "clearStandardByQuery", "listNamespaces", "setStandardByBody", "clearStandard",
        "getStandard", "setStandard", "getTaxonomy", "getCapabilities", "getHealth", "getMetricsV1", "getStats",
        "getOpenAPI", "findOwners", "listShards", "getDigests", "getRowDigests", "getNodeMetrics", "clearModel",
        "checkModel", "useModel", "getLiveness", "callMCP", "getMetrics", "getReadiness", "checkDuplicate", "exportAll",
        "callAgentMCP", "listErasable", "listErased", "listSimilarPlaces",
        "importExport", "pushChanges", "listChanged", "getFeed", "getFeedQuery", "importRows",
    ]

    @Test func `the Swift client offers each operation that is not listed as left out`() throws {
        let source = try Self.source(in: "Sources/Client/Core", suffix: ".swift")
        let declared = source.matches(of: #/public (?:nonisolated )?func (\w+)/#).map { String($0.output.1) }
        try Self.check(Self.swiftMethods, leftOut: Self.leftOutOfSwift, declared: declared)
    }

    @Test func `the Python client offers each operation that is not listed as left out`() throws {
        let source = try Self.source(in: "clients/python/src/mnemedb", suffix: ".py")
        let declared = source.matches(of: #/def (\w+)/#).map { String($0.output.1) }
        try Self.check(Self.pythonMethods, leftOut: Self.leftOutOfPython, declared: declared)
    }

    private static func check(_ methods: [String: String], leftOut: [String], declared: [String]) throws {
        var operations: Set<String> = []
        for path in try JSONValue.parse(OpenAPIDocument.bytes)["paths"]?.objectValue?.members ?? [] {
            for method in path.value.objectValue?.members ?? [] {
                operations.insert(method.value["operationId"]?.stringValue ?? "")
            }
        }
        let listed: [String] = Array(methods.keys) + leftOut + leftOutOfBoth
        let (unmatched, missing) = (operations.symmetricDifference(listed), Set(methods.values).subtracting(declared))
        #expect(unmatched.isEmpty, "name the client's method for each operation, or list it as left out")
        #expect(listed.count == Set(listed).count, "an operation is listed twice")
        #expect(missing.isEmpty, "the client has no such method")
    }

    private static func source(in folder: String, suffix: String) throws -> String {
        let files = try FileManager.default.contentsOfDirectory(atPath: root + folder).filter { $0.hasSuffix(suffix) }
        return try files.map { try String(contentsOfFile: "\(root)\(folder)/\($0)", encoding: .utf8) }.joined()
    }
}
