import Foundation
import Posix
import StoreAccess

/// Finds the stored notes whose files are gone, empty or ignored. It archives the first two kinds on request.
extension Miner {
    func prune(_ paths: [String], in namespace: MinedNamespace) async throws {
        let folders = paths.filter(Files.isDirectory).compactMap(Files.real).map { $0 == "/" ? $0 : $0 + "/" }
        // A note that could not be stored may be the new place of one that is gone.
        summary.shouldPrune = options.prunes && summary.errors == 0
        for (id, parts) in namespace.unseenNotes {
            // The note of another checkout is gone with its file, as when a linked worktree is removed.
            let known = noteIDs.location(of: id)
            guard let place = known ?? noteIDs.sharedLocation(of: id), let location = known ?? parts.first?.path
            else { continue }
            // Any other error, such as a denied access, does not show that the file is gone.
            let isGone = folders.contains(where: place.hasPrefix) && access(location, F_OK) != 0 && errno == ENOENT
            guard isGone || emptyNotes.contains(id) else { continue }
            summary.edited += parts.count(where: \.isEdited)
            if parts.allSatisfy(\.isEdited) { continue }
            summary.gone.append(location)
            summary.gonePriorities[location] = parts.map(\.priority).filter { $0 != Self.priority }.max()
            for part in parts where summary.shouldPrune && !part.isEdited {
                summary.pruned += try await archive(part, because: "its note is gone or empty")
            }
        }
        summary.gone.sort()
    }

    /// Finds the ignored notes that an earlier run has stored, also if this run has read no other note.
    func findStoredNotes(among ignored: [String]) async throws {
        if ignored.isEmpty { return }
        if summary.notes == 0 { ignored.forEach(noteIDs.addInput) }
        // The summary lists only the namespaces of what was read.
        let written = summary.namespaces
        defer { summary.namespaces = written }
        let stored = try await namespace(options.namespace ?? MineFormat.markdown.defaultNamespace).unseenNotes
        for (id, parts) in stored {
            guard let location = noteIDs.location(of: id) ?? parts.first?.path, summary.ignored.contains(location)
            else { continue }
            summary.ignoredButStored.append("\(location) (\(parts.map(\.id).joined(separator: " ")))")
        }
        summary.ignoredButStored.sort()
    }
}
