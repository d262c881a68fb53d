import ArgumentParser
import Server

/// The reranker flags of `mneme serve`.
struct RerankFlags: ParsableArguments {
    private static let defaults = RerankerChoice().options

    @Option(
        help: """
            When to rerank: on (where it helps, unless a recall sets rerank=false), request (only if it sets \
            rerank=true) or off. (default: $MNEME_RERANK, else on with any flag below, else request)
            """)
    var rerank: String?
    @Option(help: "Name or directory of the reranker. (default: the one downloaded by `mneme model fetch`)")
    var rerankModel: String?
    @Option(help: "Number of top candidates to rerank, 1 to 100. (default: 20, or 30 with a budget of 500 ms or more)")
    var rerankCandidates: Int?
    @Option(
        help: """
            Time budget per recall in milliseconds, 1 to 10000; fewer candidates are reranked to meet it. \
            (default: \(RerankFlags.defaults.budgetMilliseconds), and only if a core is free and the order is in doubt)
            """)
    var rerankBudgetMs: Int?

    func validate() throws {
        if let rerank, RerankerChoice.Use(rawValue: rerank.lowercased()) == nil {
            throw ValidationError("--rerank must be on, request or off (got '\(rerank)')")
        }
        try require("--rerank-candidates", rerankCandidates, in: 1...100)
        try require("--rerank-budget-ms", rerankBudgetMs, in: 1...10_000)
    }

    var choice: RerankerChoice {
        var choice = RerankerChoice()
        choice.use = rerank.flatMap { RerankerChoice.Use(rawValue: $0.lowercased()) }
        choice.directory = rerankModel
        choice.options.candidates = rerankCandidates
        choice.options.budgetMilliseconds = rerankBudgetMs ?? Self.defaults.budgetMilliseconds
        choice.options.isOptional = rerankBudgetMs == nil
        return choice
    }
}
