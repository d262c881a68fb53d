import Embedding
import Foundation
import Logging
import Operations
import StateMachine

/// Finds and loads the embedding model, or explains why there is none.
///
/// If the operator named a model and it cannot be loaded, the node must not start without it.
extension TextEmbedder: TextEmbedding {
    public var model: VectorModel { VectorModel(tag: modelTag, dimension: dimension) }
}

/// Which model a node is to use, until its cluster chooses one.
public enum ModelChoice: Hashable, Sendable {
    /// The one that the environment names, else the default one if it is there; none if `$MNEME_EMBEDDINGS` is `off`.
    case usual
    /// The model is in this directory. If it is missing, the node does not start.
    case directory(String)
    /// The model of this name, as `mneme model fetch` leaves it. If it is missing, the node does not start.
    case named(String)
    /// The node uses no model and recalls by words alone.
    case none

    /// Reads the value of `--model`: a directory that holds weights, else what looks like the name of a model.
    public init(nameOrDirectory text: String) {
        let isName =
            KnownModel.named(text) != nil || !(text.contains("/") || FileManager.default.fileExists(atPath: text))
        self = isName && !ModelFolders.hasWeights(text) ? .named(text) : .directory(text)
    }

    /// - Throws: when a model that was named, or found in the usual place, cannot be used.
    func open(
        logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> TextEmbedder? {
        let folders = ModelFolders(environment: environment)
        switch resolved(in: environment) {
        case .none:
            logger.notice("embeddings are off: recall is by words alone (tier keyword)")
            return nil
        case .directory(let path): return try Self.open(path, logger)
        case .named(let name):
            guard let model = KnownModel.named(name), model.role == .embedder else {
                let names = KnownModel.embedders.map(\.name).joined(separator: ", ")
                throw ModelProblem("no embedding model is called '\(name)'; there are \(names)")
            }
            return try Self.open(model, in: folders, logger)
        case .usual:
            guard let usual = folders.installed(.defaultEmbedder) else {
                logger.notice(
                    "there is no embedding model: recall is by words alone (tier keyword); `mneme model fetch` fetches one"
                )
                return nil
            }
            return try Self.open(usual, logger)
        }
    }

    /// What a node with this choice loads when the cluster asks for it.
    func files(logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment) -> ModelFiles {
        let choice = resolved(in: environment)
        let folders = ModelFolders(environment: environment)
        guard choice != .none else { return ModelFiles(isOff: true) }
        return ModelFiles(
            tags: { KnownModel.embedders.filter { folders.isWhole($0) }.map(\.tag) },
            open: { tag in
                guard let model = KnownModel.tagged(tag) else {
                    throw ModelProblem(
                        "this build does not know it; upgrade the node, or give --model the folder of your own training"
                    )
                }
                // A model that is not among the tags is asked for five times a second, so no file is read for it.
                guard folders.isWhole(model) else {
                    throw ModelProblem("its files are missing or incomplete; run `mneme model fetch \(model.name)`")
                }
                return try Self.open(model, in: folders, logger)
            },
            formerDefaultTags: choice == .usual ? KnownModel.releasedDefaultTags : [])
    }

    private static func open(_ model: KnownModel, in folders: ModelFolders, _ logger: Logger) throws -> TextEmbedder {
        guard let folder = folders.installed(model) else {
            throw ModelProblem("the model \(model.name) is not here; run `mneme model fetch \(model.name)`")
        }
        return try open(folder, expecting: model, logger)
    }

    private static func open(
        _ path: String, expecting wanted: KnownModel? = nil, _ logger: Logger
    ) throws -> TextEmbedder {
        let embedder = try TextEmbedder(directory: path)
        if let wanted, embedder.known != wanted { throw ModelProblem(otherWeightsThan: wanted, in: path) }
        logger.info("embedding model \(embedder.modelTag) from \(path)")
        return embedder
    }

    /// What a variable names is named as much as by a flag: then its absence is a mistake.
    private func resolved(in environment: [String: String]) -> ModelChoice {
        guard self == .usual else { return self }
        if environment["MNEME_EMBEDDINGS"] == "off" { return .none }
        if let directory = environment["MNEME_MODEL_DIR"], !directory.isEmpty { return .directory(directory) }
        if let name = environment["MNEME_MODEL"], !name.isEmpty { return .named(name) }
        return .usual
    }
}

/// Why a model that was asked for cannot be used, and what to do.
struct ModelProblem: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    init(otherWeightsThan model: KnownModel, in folder: String) {
        description =
            "\(folder)/\(model.weights.name) is not that of \(model.name) (SHA-256 differs); "
            + "run `mneme model fetch \(model.name)`"
    }
}
