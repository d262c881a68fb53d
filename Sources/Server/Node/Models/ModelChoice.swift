import Embedding
import Foundation
import Logging
import MnemeStore
import Operations

/// Lets a `TextEmbedder` serve as the node's embedding model.
extension TextEmbedder: TextEmbedding {
    public var model: VectorModel { VectorModel(tag: modelTag, dimension: dimension) }
}

/// The embedding model that a node uses until its cluster chooses one.
///
/// If the operator named a model and it cannot be loaded, the node refuses to start.
public enum ModelChoice: Hashable, Sendable {
    /// The model named by the environment, otherwise the default model once it is installed. None if `$MNEME_EMBEDDINGS` is
    /// `off`.
    case automatic
    /// The model is in this directory. If it is missing, the node does not start.
    case directory(String)
    /// The model with this name, as installed by `mneme model fetch`. If it is missing, the node does not start.
    case named(String)
    /// No model: recall uses keyword search only.
    case none

    /// Parses the value of `--model`. A directory that contains weights takes precedence over a model of the same name.
    public init(nameOrDirectory text: String) {
        let isName =
            KnownModel.named(text) != nil || !(text.contains("/") || FileManager.default.fileExists(atPath: text))
        self = isName && !ModelFolders.hasWeights(text) ? .named(text) : .directory(text)
    }

    /// - Throws: If a model that was named, or found in the default location, cannot be used.
    func open(
        logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> TextEmbedder? {
        let folders = ModelFolders(environment: environment)
        switch resolved(in: environment) {
        case .none:
            logger.notice("embeddings are off: recall uses keyword search only (tier keyword)")
            return nil
        case .directory(let path): return try Self.open(path, logger)
        case .named(let name):
            guard let model = KnownModel.named(name), model.role == .embedder else {
                let names = KnownModel.embedders.map(\.name).joined(separator: ", ")
                throw ModelProblem("unknown embedding model '\(name)'; the known models are \(names)")
            }
            return try Self.open(model, in: folders, logger)
        case .automatic:
            guard let defaultFolder = folders.installed(.defaultEmbedder) else {
                logger.notice(
                    """
                    no embedding model is installed: recall uses keyword search only (tier keyword); run `mneme model \
                    fetch` to download one
                    """
                )
                return nil
            }
            return try Self.open(defaultFolder, logger)
        }
    }

    /// The models that this node can load when the cluster selects one.
    func files(logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment) -> ModelFiles {
        let choice = resolved(in: environment)
        let folders = ModelFolders(environment: environment)
        guard choice != .none else { return ModelFiles(isOff: true, folders: folders.all) }
        return ModelFiles(
            tags: { KnownModel.embedders.filter { folders.isComplete($0) }.map(\.tag) },
            open: { tag in
                guard let model = KnownModel.tagged(tag) else {
                    throw ModelProblem(
                        """
                        this build does not know the model; upgrade the node, or for a custom-trained model pass its \
                        directory to --model
                        """
                    )
                }
                // A missing model is requested repeatedly, so fail before reading any file.
                guard folders.isComplete(model) else {
                    throw ModelProblem("its files are missing or incomplete; run `mneme model fetch \(model.name)`")
                }
                return try Self.open(model, in: folders, logger)
            },
            previousDefaultTags: choice == .automatic ? KnownModel.releasedDefaultTags : [],
            defaultTag: {
                choice == .automatic && folders.isComplete(.defaultEmbedder) ? KnownModel.defaultEmbedder.tag : nil
            }, environment: environment, folders: folders.all)
    }

    private static func open(_ model: KnownModel, in folders: ModelFolders, _ logger: Logger) throws -> TextEmbedder {
        guard let folder = folders.installed(model) else {
            throw ModelProblem("the model \(model.name) is not installed; run `mneme model fetch \(model.name)`")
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

    /// Applies the environment variables. A model named by a variable is required, just like one named by a flag.
    private func resolved(in environment: [String: String]) -> ModelChoice {
        guard self == .automatic else { return self }
        if environment["MNEME_EMBEDDINGS"] == "off" { return .none }
        if let directory = environment["MNEME_MODEL_DIR"], !directory.isEmpty { return .directory(directory) }
        if let name = environment["MNEME_MODEL"], !name.isEmpty { return .named(name) }
        return .automatic
    }
}

/// Explains why a requested model cannot be used, and how to fix that.
struct ModelProblem: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }

    init(otherWeightsThan model: KnownModel, in folder: String) {
        description =
            """
            \(folder)/\(model.weights.name) does not match \(model.name) (SHA-256 differs); run `mneme model fetch \
            \(model.name)`
            """
    }
}
