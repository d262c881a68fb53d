// Property 5: a dry run says what the real run then does. `Run+Undo.swift` checks the same for the plan of an undo.

import JSON

extension Run {
    func remove(_ request: Request, after dryRun: Request, by agent: Agent) async throws {
        let before = contents
        let forecast = try await write(dryRun, by: agent)
        guard contents == before else {
            throw Violation("5: a dry run of \(request.name) has an effect", forecast.text)
        }
        let reply = try await write(request, by: agent)
        func count(_ reply: Reply, _ names: [String]) throws -> Int? {
            guard let result = try reply.result() else { return nil }
            guard let value = names.lazy.compactMap({ result[$0] }).first else {
                throw Violation("5: \(request.name) reports no count", reply.text)
            }
            return value.integerValue ?? value.arrayValue?.count
        }
        let announced = try count(forecast, ["would_delete", "would_archive", "would_purge", "collected"])
        let reported = try count(reply, ["deleted", "purged", "expired_deleted", "collected", "archived"])
        // An export cannot show the removal of an expired memory, so this is a lower bound.
        let observed = max(before.live.count - contents.live.count, before.archived.count - contents.archived.count)
        guard announced == reported, observed <= announced ?? 0 else {
            throw Violation(
                "5: \(request.name) differs from its dry run",
                "\(forecast.text), then \(reply.text); \(observed) rows went")
        }
    }
}
