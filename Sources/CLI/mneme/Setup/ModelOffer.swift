import ArgumentParser
import ClusterTools
import Embedding
import Foundation
import Posix

/// The step of a setup command that offers to download the default models.
struct ModelOffer: ParsableArguments {
    @Flag(inversion: .prefixedNo, help: "Download the models for recall by meaning. (default: ask on a terminal)")
    var fetchModel: Bool?

    /// Whether a node started by this user would want an embedding model and find none.
    static var isModelMissing: Bool {
        let environment = ProcessInfo.processInfo.environment
        let folders = ModelFolders(environment: environment)
        return environment["MNEME_EMBEDDINGS"] != "off" && environment["MNEME_MODEL_DIR", default: ""].isEmpty
            && !KnownModel.embedders.contains(where: folders.isComplete)
    }

    /// Downloads the models if the flag or the user says so. Otherwise it names the command that does.
    /// - Parameters:
    ///   - isForThisMachine: False if the setup uses remote nodes, which have their own models.
    ///   - mayAsk: False if the user has asked for no questions.
    func run(isForThisMachine: Bool, mayAsk: Bool) async throws {
        guard fetchModel ?? (isForThisMachine && Self.isModelMissing) else { return }
        guard fetchModel == true || (mayAsk && SystemText.isTerminal(STDIN_FILENO) && Self.ask()) else {
            return Console.write("Recall matches words only. To recall by meaning too, run: mneme model fetch\n")
        }
        for model in KnownModel.defaults { try await ModelCommand.fetch(model) }
    }

    private static func ask() -> Bool {
        let size = ProgressEstimate.text(bytes: KnownModel.defaults.flatMap(\.files).reduce(0) { $0 + $1.byteCount })
        Console.write("Download the models for recall by meaning (\(size))? [Y/n] ")
        return readLine().map { ["", "y", "yes"].contains($0.trimmingCharacters(in: .whitespaces).lowercased()) }
            ?? false
    }
}
