import Embedding
import Foundation
import Logging
import Operations

/// Lets a `TextReranker` serve as the node's reranker.
extension TextReranker: TextReranking {}

/// A node's reranking settings, which also locate and load the reranker.
///
/// Reranking changes no stored data, so each node is configured independently.
public struct RerankerChoice: Hashable, Sendable {
    /// When the node reranks results.
    public enum Use: String, Sendable, CaseIterable {
        /// Rerank where it helps, unless the request has `rerank=false`.
        case on
        /// Rerank only if the request has `rerank=true`.
        case request
        /// The model is not loaded.
        case off
    }

    /// If nil, `$MNEME_RERANK` decides. `on` and `request` require a model.
    public var use: Use?
    /// A directory or the name of a known reranker. Nil loads every reranker that `mneme model fetch` has installed.
    public var directory: String?
    public var options = RerankingService.Options()

    public init() {
        let cores = ResourceLimits.coreCount
        options.cores = cores
        // Under load, half of the cores stay free for requests.
        options.threads = min(4, max(1, cores / 2))
        options.helperThreads = min(4, cores) - 1
    }

    /// Whether a recall that does not say is reranked. An operator who has configured the reranker wants that.
    func isDefault(for use: Use?) -> Bool? {
        if let use { return use == .on }
        return directory != nil || options.candidates != nil || !options.isOptional ? true : nil
    }

    /// - Parameter hasEmbedder: Whether the node has an embedding model, or the files of one that its cluster may
    ///   choose. Without one, the node reranks only if explicitly configured to.
    /// - Throws: If a reranker that was requested, or found in the default location, cannot be used.
    func open(
        hasEmbedder: Bool, logger: Logger, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws -> RerankingService? {
        let requested = try use ?? Self.use(in: environment)
        guard requested != .off, requested != nil || directory != nil || hasEmbedder else { return nil }
        let folders = ModelFolders(environment: environment)
        let rerankers = try load(from: folders, logger)
        let forOtherLanguages = "`mneme model fetch \(KnownModel.multilingualReranker.name)`"
        guard let primary = rerankers.first else {
            let advice =
                """
                `mneme model fetch \(KnownModel.defaultReranker.name)` downloads one for English, and \
                \(forOtherLanguages) one for other languages
                """
            guard requested == nil else {
                throw ModelProblem("reranking was requested, but no reranker is installed; \(advice)")
            }
            logger.info("no reranker is installed; \(advice)")
            return nil
        }
        var options = options
        options.isDefault = isDefault(for: requested)
        options.yieldsToMultilingual = requested == nil
        let multilingual = rerankers.first(where: \.isMultilingual)
        let mayBeMultilingual = KnownModel.embedders.contains { $0.isMultilingual && folders.installed($0) != nil }
        if requested == nil, options.isDefault == true, multilingual == nil, mayBeMultilingual {
            logger.info(
                """
                the installed reranker supports only English, so it runs only on request while the multilingual \
                embedding model is active; \(forOtherLanguages) downloads a multilingual reranker
                """)
        }
        return RerankingService(primary, multilingual: multilingual, options: options)
    }

    /// - Returns: The named reranker, or else all installed ones with the English one first.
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
            throw ModelProblem("the reranker \(known.name) is not installed; \(advice)")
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
