import Foundation
import Projects
import StoreAccess

/// Translates between the path of a note and its id.
///
/// In a Git repository the id is `PROJECT//PATH`, so that all checkouts agree on it. Elsewhere it is the absolute path,
/// which releases up to 0.4.0 used in repositories too. If one run reads two checkouts whose files differ, the second
/// note gets the id `PROJECT//PATH#checkout-KEY`, and keeps it. `NotePath` and the console read ids too.
final class NoteIDs {
    private struct Worktree {
        let top: String
        let project: ProjectIdentity
        /// Stays the same if the checkout is moved or gets another remote, although its project then changes.
        let fingerprint: String
        /// The main worktree. Its linked worktrees have its fingerprint, but each has a key of its own.
        let root: String
        let key: String

        func id(of path: Substring) -> String { project.address + NoteIDs.separator + path }
    }

    private static let separator = "//"
    private static let checkoutSeparator = "#checkout-"

    private(set) var hasUnreadableRepository = false
    private var worktreesByDirectory: [String: Worktree?] = [:]
    /// The worktrees from which this run reads.
    private var inputs: [Worktree] = []

    /// Call this for all of the input before the other methods.
    func addInput(_ location: String) {
        guard let tree = worktree(of: location), !inputs.contains(where: { $0.top == tree.top }) else { return }
        inputs.append(tree)
    }

    func id(of location: String) -> String {
        worktree(of: location).map { $0.id(of: Substring(location.utf8.dropFirst($0.top.utf8.count + 1))) } ?? location
    }

    /// Returns the id that no other checkout gives to its file at this path, or nil outside a repository.
    func exclusiveID(of location: String) -> String? {
        worktree(of: location).map { id(of: location) + Self.checkoutSeparator + $0.key }
    }

    /// Whether a stored part of a note was last written from another checkout than the one of this file.
    func isFromAnotherCheckout(_ part: MinedNamespace.Stored, than location: String) -> Bool {
        guard let tree = worktree(of: location) else { return false }
        if let checkout = part.noteFields["mined_checkout"]?.stringValue, checkout != tree.fingerprint { return true }
        // A checkout that was moved counts as another, since it cannot be told from one that was removed.
        return (part.path ?? tree.root + location.dropFirst(tree.top.count)) != location
    }

    func checkout(of location: String) -> String? { worktree(of: location)?.fingerprint }

    /// Returns the id that a stored note has today.
    /// - Parameter checkout: The fingerprint of the checkout from which it was last written.
    func currentID(of stored: String, checkout: String?) -> String {
        guard let (project, path) = Self.parts(of: stored) else { return inputs.isEmpty ? stored : id(of: stored) }
        let tree = inputs.first { $0.project.matches(project) } ?? inputs.first { $0.fingerprint == checkout }
        return tree?.id(of: path) ?? stored
    }

    /// Returns where a note's file should be, or nil if this run knows no checkout of its project.
    func location(of id: String) -> String? {
        guard let (project, path) = Self.parts(of: id) else { return id }
        if let mark = path.firstRange(of: Self.checkoutSeparator) {
            return inputs.first { $0.key == path[mark.upperBound...] }.map { $0.top + "/" + path[..<mark.lowerBound] }
        }
        if let tree = inputs.first(where: { $0.project.address == project }) { return tree.top + "/" + path }
        // The address of a repository without a remote is its path.
        if project.hasPrefix("~") { return Checkout.home + project.dropFirst() + "/" + path }
        return project.hasPrefix("/") ? project + "/" + path : nil
    }

    /// For a note that only one checkout has, returns the same path in the checkout of this run.
    func sharedLocation(of id: String) -> String? {
        id.firstRange(of: Self.checkoutSeparator).flatMap { location(of: String(id[..<$0.lowerBound])) }
    }

    private static func parts(of id: String) -> (project: String, path: Substring)? {
        id.firstRange(of: separator).map { (String(id[..<$0.lowerBound]), id[$0.upperBound...]) }
    }

    private func worktree(of location: String) -> Worktree? {
        let directory = Files.parent(location)
        guard location.hasPrefix("/"), location.utf8.count < PATH_MAX, directory.count > 1 else { return nil }
        if let known = worktreesByDirectory[directory] { return known }
        let tree = Files.exists(directory + "/.git") ? worktree(at: directory) : worktree(of: directory)
        worktreesByDirectory.updateValue(tree, forKey: directory)
        return tree
    }

    private func worktree(at top: String) -> Worktree? {
        let checkout = Checkout(top)
        if checkout.gitFailure != nil { hasUnreadableRepository = true }
        guard checkout.gitDirectory != nil, let project = checkout.identity else { return nil }
        let fingerprint = checkout.fingerprint.fingerprint
        let key = "\(fingerprint) \(Files.status(top)?.st_ino ?? 0)".fingerprint.prefix(8)
        return Worktree(top: top, project: project, fingerprint: fingerprint, root: checkout.root, key: String(key))
    }
}
