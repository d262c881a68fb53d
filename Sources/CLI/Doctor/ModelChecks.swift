import Embedding
import JSON

/// Checks the files of the models on this machine, and what a node reports about its model and its endpoint.
enum ModelChecks {
    /// Compares the files of every installed model with their checksums.
    static func findings(in folders: ModelFolders) -> [Finding] {
        KnownModel.all.compactMap { model in
            guard let folder = folders.installed(model) else { return nil }
            guard let wrong = model.files.first(where: { !$0.isAt("\(folder)/\($0.name)") }) else {
                return .ok(.model, "the files of \(model.name) are intact")
            }
            return .problem(
                .model, "\(folder)/\(wrong.name) is missing, or is not the file of \(model.name)",
                "mneme model fetch \(model.name)")
        }
    }

    /// - Parameter model: The field `model` of a node's status, or the response to `GET /cluster/v1/model`.
    static func findings(of model: JSONValue?) -> [Finding] {
        let hint = model?["hint"]?.stringValue.map { Finding.warning(.model, "the node cannot recall by meaning", $0) }
        return [hint].compactMap(\.self) + (model?["external"]?.arrayValue ?? []).flatMap(findings(ofExternal:))
    }

    private static func findings(ofExternal model: JSONValue) -> [Finding] {
        let tag = model["model"]?.stringValue ?? ""
        if let problem = model["problem"]?.stringValue {
            return [.problem(.model, "the node gets no vectors of \(tag)", problem)]
        }
        let works = Finding.ok(.model, "\(model["endpoint"]?.stringValue ?? "") serves \(tag)")
        guard let refused = model["refused_count"]?.integerValue, refused > 0 else { return [works] }
        let text = "the endpoint refused \(refused) of the texts, which are found by their words only"
        return [works, .warning(.model, text, "mneme model status lists them")]
    }
}
