import ArgumentParser
import Server

/// The flags of `mneme serve` that concern the reranker.
struct RerankFlags: ParsableArguments {
    private static let usual = RerankerChoice().options

    @Option(
        help: """
            on: unless a recall says rerank=false; request: only if it says rerank=true; off. \
            (default: $MNEME_RERANK, else on if the reranker was fetched)
            """)
    var rerank: String?
    @Option(help: "Name or directory of the reranker. (default: those that `mneme model fetch` has fetched)")
    var rerankModel: String?
    @Option(help: "So many of the best candidates are read, 1 to 100.")
    var rerankCandidates = RerankFlags.usual.candidatesMax
    @Option(help: "Milliseconds that a recall may spend on it, 1 to 10000; it reads fewer to keep them.")
    var rerankBudgetMs = RerankFlags.usual.budgetMilliseconds

    func validate() throws {
        if let rerank, RerankerChoice.Use(rawValue: rerank.lowercased()) == nil {
            throw ValidationError("--rerank must be on, request or off (got '\(rerank)')")
        }
        guard (1...100).contains(rerankCandidates) else {
            throw ValidationError("--rerank-candidates must be 1 to 100 (got \(rerankCandidates))")
        }
        guard (1...10_000).contains(rerankBudgetMs) else {
            throw ValidationError("--rerank-budget-ms must be 1 to 10000 (got \(rerankBudgetMs))")
        }
    }

    var choice: RerankerChoice {
        var choice = RerankerChoice()
        choice.use = rerank.flatMap { RerankerChoice.Use(rawValue: $0.lowercased()) }
        choice.directory = rerankModel
        choice.options.candidatesMax = rerankCandidates
        choice.options.budgetMilliseconds = rerankBudgetMs
        return choice
    }
}
