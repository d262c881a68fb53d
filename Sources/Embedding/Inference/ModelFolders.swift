import Glibc

/// Locates the models in the user's cache directory.
///
/// A model's folder contains only its files under their original names. There is no index, so a folder can be filled by
/// hand.
public struct ModelFolders: Sendable {
    /// The `mneme` folder in the user's cache directory.
    private let root: String?

    /// Finds the cache directory from `XDG_CACHE_HOME`, or else from `HOME`.
    public init(environment: [String: String]) {
        func value(_ name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }
        root = (value("XDG_CACHE_HOME") ?? value("HOME").map { $0 + "/.cache" }).map { $0 + "/mneme" }
    }

    /// Returns the folder `models/NAME`. The default embedder uses `model`, unless it is installed only under its name.
    /// - Returns: Nil if neither `HOME` nor `XDG_CACHE_HOME` is set.
    public func folder(of model: KnownModel) -> String? {
        guard let root else { return nil }
        let named = "\(root)/models/\(model.name)"
        let plain = "\(root)/model"
        guard model == .defaultEmbedder else { return named }
        return ModelFolders.hasWeights(named) && !ModelFolders.hasWeights(plain) ? named : plain
    }

    /// Returns the folder of an installed model. A download writes the weights last, so they mark it as complete.
    public func installed(_ model: KnownModel) -> String? {
        folder(of: model).flatMap { ModelFolders.hasWeights($0) ? $0 : nil }
    }

    /// Whether every file of a model has its full size. A file that is being copied by hand exists before it is
    /// complete.
    public func isComplete(_ model: KnownModel) -> Bool {
        guard let folder = folder(of: model) else { return false }
        return model.files.allSatisfy { file in
            var information = stat()
            return stat("\(folder)/\(file.name)", &information) == 0 && Int(information.st_size) == file.byteCount
        }
    }

    /// Whether the folder contains a weights file.
    public static func hasWeights(_ folder: String) -> Bool {
        access("\(folder)/\(TextEmbedder.weightsName)", F_OK) == 0
    }
}
