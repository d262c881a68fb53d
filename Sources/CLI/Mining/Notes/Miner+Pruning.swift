import Foundation
import Posix
import StoreAccess

/// Finds the notes whose files are gone or empty, and archives them on request.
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
            if summary.ignored.contains(location) {
                summary.ignoredButStored.append("\(location) (\(parts.map(\.id).joined(separator: " ")))")
            }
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
        summary.ignoredButStored.sort()
    }
}
