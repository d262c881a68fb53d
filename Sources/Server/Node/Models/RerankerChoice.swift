// Finds and loads the reranker. It changes no stored data, so every node decides for itself.

import Embedding
import Foundation
import Logging
import Operations

extension TextReranker: TextReranking {}

/// Whether and how a node reranks.
public struct RerankerChoice: Hashable, Sendable {
    public enum Use: String, Sendable, CaseIterable {
        /// Unless a request says `rerank=false`.
        case on
        /// Only if a request says `rerank=true`.
        case request
        /// The model is not loaded.
        case off
    }

    /// nil: what `$MNEME_RERANK` says, else `on` if the model is there. With `on` or `request` it has to be there.
    public var use: Use?
    /// A directory, or the name of a known reranker; nil: all that `mneme model fetch` has fetched.
    public var directory: String?
    public var options = RerankingService.Options()

    public init() {
        // Half of the cores at most, so that the others stay free for requests.
        options.threads = min(4, max(1, ProcessInfo.processInfo.activeProcessorCount / 2))
    }

    /// - Parameter hasEmbedder: the node has a model, or the files of one that its cluster may choose. Without any it
    ///   reranks only when told to.
    /// - Throws: when a reranker that was asked for, or found in the usual place, cannot be used.
    func open(
        hasEmbedder: Bool, logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> RerankingService? {
        let said = try use ?? Self.use(in: environment)
        guard said != .off, said != nil || directory != nil || hasEmbedder else { return nil }
        let folders = ModelFolders(environment: environment)
        let rerankers = try load(from: folders, logger)
        let forOtherLanguages = "`mneme model fetch \(KnownModel.multilingualReranker.name)`"
        guard let usual = rerankers.first else {
            let advice =
                "`mneme model fetch \(KnownModel.defaultReranker.name)` fetches one for English, "
                + "\(forOtherLanguages) one for other languages"
            guard said == nil else {
                throw ModelProblem("reranking was asked for, but there is no reranker; \(advice)")
            }
            logger.info("there is no reranker; \(advice)")
            return nil
        }
        var options = options
        options.isDefault = said != .request
        options.yieldsToMultilingual = said == nil
        let multilingual = rerankers.first(where: \.isMultilingual)
        let mayBeMultilingual = KnownModel.embedders.contains { $0.isMultilingual && folders.installed($0) != nil }
        if said == nil, multilingual == nil, mayBeMultilingual {
            logger.info(
                """
                the reranker knows English only, and reads only on request while the multilingual model answers; \
                \(forOtherLanguages) fetches one for that model
                """)
        }
        return RerankingService(usual, multilingual: multilingual, options: options)
    }

    /// - Returns: the one that was named, else all that were fetched, with the English one first.
    private func load(from folders: ModelFolders, _ logger: Logger) throws -> [TextReranker] {
        guard let directory else {
            return try [KnownModel.defaultReranker, .multilingualReranker].filter { folders.installed($0) != nil }
                .map { try Self.load($0, from: folders, logger) }
        }
        guard !ModelFolders.hasWeights(directory), let named = KnownModel.named(directory), named.role == .reranker
        else { return [try Self.load(directory, logger)] }
        return [try Self.load(named, from: folders, logger)]
    }

    private static func load(_ known: KnownModel, from folders: ModelFolders, _ logger: Logger) throws -> TextReranker {
        let advice = "run `mneme model fetch \(known.name)`"
        guard let path = folders.installed(known) else {
            throw ModelProblem("the reranker \(known.name) is not here; \(advice)")
        }
        let reranker: TextReranker
        do { reranker = try load(path, logger) } catch { throw ModelProblem("\(error); \(advice)") }
        guard reranker.name == known.repository else { throw ModelProblem(otherWeightsThan: known, in: path) }
        return reranker
    }

    private static func load(_ path: String, _ logger: Logger) throws(EmbeddingError) -> TextReranker {
        let reranker = try TextReranker(directory: path)
        logger.info("reranker \(reranker.name) from \(path), \(reranker.kernelName)")
        return reranker
    }

    private static func use(in environment: [String: String]) throws(ModelProblem) -> Use? {
        guard let text = environment["MNEME_RERANK"], !text.isEmpty else { return nil }
        guard let use = Use(rawValue: text.trimmingCharacters(in: .whitespacesAndNewlines).lowercased()) else {
            throw ModelProblem("MNEME_RERANK must be on, request or off (got '\(text)')")
        }
        return use
    }
}
