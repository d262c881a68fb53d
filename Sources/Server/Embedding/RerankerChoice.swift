/// Finds and loads the reranker. It changes no stored data, so every node decides for itself.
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
    /// nil: where `mneme model fetch` puts it.
    public var directory: String?
    public var options = RerankingService.Options()

    public init() {
        // Half of the cores at most, so that the others stay free for requests.
        options.threads = min(4, max(1, ProcessInfo.processInfo.activeProcessorCount / 2))
    }

    /// - Parameter embedder: the node's own. Without one it reranks only when told to.
    /// - Throws: when a reranker that was asked for, or found in the usual place, cannot be used.
    func open(
        beside embedder: (any TextEmbedding)?, logger: Logger,
        environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> RerankingService? {
        let said = try use ?? Self.use(in: environment)
        let model = embedder as? TextEmbedder
        guard said != .off, said != nil || directory != nil || model != nil else { return nil }
        let folders = ModelFolders(environment: environment)
        let rerankers =
            try directory.map { [try Self.load(from: $0, logger)] }
            ?? [KnownModel.defaultReranker, .multilingualReranker].compactMap { known in
                try folders.installed(known).map { try Self.load(from: $0, expecting: known, logger) }
            }
        guard let usual = rerankers.first else {
            let advice = "`mneme model fetch \(KnownModel.defaultReranker.name)` fetches one"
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
        if said == nil, multilingual == nil, model?.known?.isMultilingual == true {
            let fetch = "mneme model fetch \(KnownModel.multilingualReranker.name)"
            logger.info(
                "the reranker knows English only and reads on request; `\(fetch)` fetches one for other languages")
        }
        return RerankingService(usual, multilingual: multilingual, options: options)
    }

    private static func load(
        from path: String, expecting known: KnownModel? = nil, _ logger: Logger
    ) throws
        -> TextReranker
    {
        let reranker = try TextReranker(directory: path)
        if let known, reranker.name != known.repository { throw ModelProblem(otherWeightsThan: known, in: path) }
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
