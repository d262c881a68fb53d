import Client
import ClusterTools
import Foundation
import MCP
import PersonalNode
import StoreAccess

/// A directory's namespace in one store.
public struct Project: Sendable {
    public var namespace: String
    /// Why the directory has this namespace.
    public var reason: String
    /// What the user should know, such as where earlier memories are.
    public var notice: String?
}

/// The refusal to use a namespace that another project has.
public struct ProjectConflict: Error, CustomStringConvertible {
    public let description: String

    init(_ checkout: Checkout, _ identity: ProjectIdentity, cause: String) {
        description =
            "Another project uses \(identity.name), and \(cause). "
            + "If this is a different project, the user must run "
            + "`\(checkout.command(toUse: identity.name + identity.qualifier))` "
            + "and have a key for that namespace if the store has keys. "
            + "If it is the same: `\(checkout.command(toUse: identity.name))`"
    }
}

/// Chooses the namespace of a checkout by the rules in docs/guide/projects.md. Most projects cost one read.
public struct ProjectResolver: Sendable {
    /// What the caller is about to do.
    public enum Intent: Sendable {
        /// Changes nothing.
        case inspect
        /// Registers the project only if it has memories, so that opening a directory reserves no name.
        case read
        case write
    }

    /// The namespace of a project that is not registered yet.
    private struct Choice {
        enum Kind {
            /// The namespace has no memories.
            case new
            case existing
            /// The namespace of earlier addresses, which lose it.
            case inherited
            /// Another project's namespace, which has only memories of earlier releases.
            case readOnly
        }

        let project: Project
        let kind: Kind

        init(_ project: Project, _ kind: Kind) {
            self.project = project
            self.kind = kind
        }
    }

    private typealias Entry = ProjectRegistry.Entry
    private static let attemptsMax = 8

    private let registry: ProjectRegistry
    private let options: ClientOptions
    private let store: StoreConnection

    /// - Parameter store: The store that suggested commands name.
    public init(_ destination: Destination, options: ClientOptions, store: StoreConnection = StoreConnection()) {
        self.options = options
        self.store = store
        var options = options
        // A lease guards the user's memories, not the record of a project.
        options.ifLease = nil
        let node: PersonalNode? = if case .personal(let node) = destination { node } else { nil }
        registry = ProjectRegistry(store: StoreClient(endpoints: destination.endpoints, options: options, node: node))
    }

    /// The client of the resolver's requests, which knows the endpoint that has last responded.
    package var client: StoreClient { registry.store }

    /// Opens the connection in advance, which a hook does while it waits for Git.
    public func connect() async throws { _ = try await registry.request("/livez") }

    public func project(of checkout: Checkout, to intent: Intent) async throws -> Project {
        if let failure = checkout.gitFailure { throw CallFailure(failure) }
        if let namespace = checkout.configuredNamespace {
            return Project(namespace: namespace, reason: "`git config mneme.project` names it")
        }
        guard let identity = checkout.identity else {
            return Project(namespace: "global", reason: "\(checkout.root) belongs to no project")
        }
        for _ in 0..<Self.attemptsMax {
            let own = try await registry.entry(identity.name)
            let entry = try await legacyEntry(of: checkout, identity, own) ?? own
            let used = ProjectIdentity(name: entry.name, address: identity.address)
            guard var project = try await resolve(checkout, as: used, entry, intent) else { continue }
            if used != identity {
                project.reason = "earlier releases used \(used.name) in this directory"
                project.notice =
                    project.notice
                    ?? "This directory has its own memories. To share them with the rest of its repository, run: "
                    + command(toMove: project.namespace, to: own.namespace(of: identity) ?? identity.name)
            }
            return project
        }
        throw CallFailure("other agents keep changing the registration of the project \(identity.name); try again")
    }

    /// Returns the project's notice, or else looks for memories that may be its own in namespaces that it does not use.
    public func notice(for checkout: Checkout, _ project: Project) async throws -> String? {
        if let notice = project.notice { return notice }
        guard let identity = checkout.identity, checkout.configuredNamespace == nil else { return nil }
        let lowercase = ProjectIdentity(name: identity.name.lowercased(), address: identity.address)
        // While Git failed, release 0.3.0 took each directory of a repository for a project.
        for case let other? in checkout.earlierIdentities + [lowercase, checkout.subdirectory] where other != identity {
            let entry = try await registry.entry(other.name)
            if other == checkout.subdirectory, entry.namespace(of: other) == nil { continue }
            let unregistered = [other.name + "/" + other.qualifier, entry.version == nil ? other.name : nil]
            for case let namespace? in [entry.namespace(of: other)] + unregistered {
                guard namespace != "global", !(project.namespace + "/").hasPrefix(namespace + "/"),
                    try await registry.hasMemories(namespace)
                else { continue }
                return "This project is \(project.namespace). If the memories in \(namespace) belong to it, run: "
                    + command(toMove: namespace, to: project.namespace)
            }
        }
        return nil
    }

    /// Lets a renamed repository use its new name, once its memories have moved there.
    public func follow(_ checkout: Checkout, from source: String, to target: String) async throws {
        guard let identity = checkout.identity, identity.name == target else { return }
        for name in Set([target, target.lowercased(), source]) {
            var entry = try await registry.entry(name)
            // Otherwise the moved memories would count as those of an earlier release, which any such project sees.
            if name == target, entry.isReadable, entry.version == nil { entry.namespaces[identity.address] = source }
            guard ([identity] + checkout.earlierIdentities).contains(where: { entry.namespace(of: $0) == source })
            else { continue }
            entry.namespaces = entry.namespaces.mapValues { $0 == source ? target : $0 }
            guard try await registry.write(entry) == .written else {
                throw CallFailure("the memories have moved, but the record of \(name) could not be changed")
            }
        }
    }

    /// Returns nil if a record has changed and must be read again.
    private func resolve(
        _ checkout: Checkout, as identity: ProjectIdentity, _ entry: Entry, _ intent: Intent
    ) async throws -> Project? {
        if let listed = entry.namespace(of: identity) {
            let source = try await registry.source(of: listed, listedIn: entry)
            let namespace = source.namespace(of: identity) ?? listed
            if intent == .write, try await !noteWrite(by: checkout, to: namespace, source) { return nil }
            if intent != .inspect { checkout.recordIdentity() }
            return Project(namespace: namespace, reason: "the store has it registered for \(identity.address)")
        }
        var entry = entry
        guard let choice = try await choose(for: checkout, identity, &entry, intent) else { return nil }
        let project = choice.project
        let namespace = choice.project.namespace
        if intent == .read, namespace != identity.name { checkout.recordIdentity() }
        guard intent == .write || (intent == .read && ![.new, .readOnly].contains(choice.kind)) else { return project }
        entry.namespaces[identity.address] = namespace
        if choice.kind == .new { entry.soleWriters[namespace] = checkout.fingerprint }
        let result = entry.isReadable ? try await registry.write(entry) : nil
        if result == .conflict { return nil }
        // A key that may not write the record may not write the memory either, and that error says more.
        if case .refused(let status) = result, status != 403, intent == .write, namespace == identity.name {
            let cause = status == 507 ? "the store is full" : "HTTP status \(status)"
            throw CallFailure("nothing was written, because the project \(namespace) cannot be registered: \(cause)")
        }
        if result == .written, identity == checkout.identity {
            try await registerLowercase(identity, as: namespace)
            if choice.kind == .inherited { try await handOver(namespace, to: identity, checkout) }
        }
        checkout.recordIdentity()
        guard intent == .write, choice.kind != .new else { return project }
        let source = try await registry.source(of: namespace, listedIn: registry.entry(entry.name))
        return try await noteWrite(by: checkout, to: namespace, source) ? project : nil
    }

    /// Notes that a namespace has a second writer. Returns false if the record must be read again.
    private func noteWrite(by checkout: Checkout, to namespace: String, _ source: Entry) async throws -> Bool {
        var source = source
        guard let writer = source.soleWriters.removeValue(forKey: namespace), writer != checkout.fingerprint else {
            return true
        }
        return try await registry.write(source) != .conflict
    }

    /// Keeps a directory, such as a worktree, with the memories or the key that it had under another name.
    private func legacyEntry(of checkout: Checkout, _ identity: ProjectIdentity, _ own: Entry) async throws -> Entry? {
        guard let name = checkout.legacyName, name != identity.name, name.lowercased() != "global" else { return nil }
        let entry = try await registry.entry(name)
        let listed = entry.namespace(of: identity)
        guard ![name, listed].contains(own.namespace(of: identity) ?? identity.name),
            listed != nil || entry.version == nil || entry.adoptedAt.map(checkout.existed) == true
        else { return nil }
        for namespace in Set([name, listed ?? name + "/" + identity.qualifier])
        where try await registry.hasMemories(namespace) { return entry }
        return entry.isReadable && !own.isReadable ? entry : nil
    }

    /// Chooses the namespace of a project that is not registered under its name.
    /// - Returns: nil if the record must be read again.
    private func choose(
        for checkout: Checkout, _ identity: ProjectIdentity, _ entry: inout Entry, _ intent: Intent
    ) async throws -> Choice? {
        var named = Project(namespace: identity.name, reason: "it is the name of \(identity.address)")
        // Memories can arrive without the record, as they do from a federation peer.
        if case let own = identity.name + identity.qualifier, try await registry.hasMemories(own) {
            return Choice(Project(namespace: own, reason: "it has the memories of \(identity.address)"), .existing)
        }
        let below = identity.name + "/" + identity.qualifier
        if entry.version == nil, try await registry.hasMemories(identity.name) {
            entry.adoptedAt = Date().timeIntervalSince1970
        }
        if try await registry.hasMemories(below) {
            // From there it would see the memories of a project that has registered the bare name since.
            if entry.version != nil { return try await split(entry, for: checkout, identity, intent) }
            return Choice(Project(namespace: below, reason: "it has the memories of \(identity.address)"), .existing)
        }
        if entry.version == nil, entry.adoptedAt != nil { return Choice(named, .existing) }
        for other in checkout.possiblePredecessors where identity == checkout.identity {
            let earlier = try await registry.entry(other.name)
            guard let listed = earlier.namespace(of: other) else { continue }
            let source = try await registry.source(of: listed, listedIn: earlier)
            let namespace = source.namespace(of: other) ?? listed
            let project = Project(namespace: namespace, reason: "the store has it registered for \(other.address)")
            if other.address == identity.address || identity.isMirror(of: other) { return Choice(project, .existing) }
            if Self.inherits(checkout, namespace, of: other, source) { return Choice(project, .inherited) }
            guard checkout.hasRecorded(other) else { continue }
            named.notice =
                named.notice
                ?? "This repository no longer uses \(namespace), because it may be a new project that began as a clone. "
                + "If it was only renamed, run: \(command(toMove: namespace, to: identity.name))"
        }
        var apart = Project(
            namespace: identity.name + identity.qualifier, reason: "another project has the name \(identity.name)")
        if !entry.isReadable {
            return Choice(try await registry.entry(apart.namespace).isReadable ? apart : named, .new)
        }
        if entry.namespaces.values.allSatisfy({ $0.hasPrefix(identity.name + "@") }) { return Choice(named, .new) }
        if entry.adoptedAt.map(checkout.existed) == true {
            return try await split(entry, for: checkout, identity, intent)
        }
        guard try await registry.entry(apart.namespace).isReadable else {
            throw ProjectConflict(checkout, identity, cause: "the key is limited to it")
        }
        let others = entry.namespaces.values.min() ?? identity.name
        apart.notice =
            "This project is \(apart.namespace), because \(apart.reason). If they are the same project, run: "
            + (checkout.gitDirectory == nil
                ? command(toMove: others, to: apart.namespace) : checkout.command(toUse: others))
        return Choice(apart, .new)
    }

    /// Returns whether the namespace of an earlier identity follows a checkout. A renamed remote looks the same as a new
    /// project that began as a clone, and in containers several repositories have one path. Only own memories follow.
    private static func inherits(
        _ checkout: Checkout, _ namespace: String, of earlier: ProjectIdentity, _ source: Entry
    ) -> Bool {
        let writer = source.soleWriters[namespace]
        if writer != "", writer == checkout.fingerprint { return true }
        let wasThere = checkout.hasRecorded(earlier) || source.adoptedAt != nil
        return wasThere && checkout.hasLeft(earlier, mayHaveMoved: writer == nil)
    }

    /// Handles a namespace whose old memories can be those of either project. Each gets a namespace below it, from which
    /// it still sees them. The second is registered last, so that an interrupted move is completed before it reads.
    private func split(
        _ entry: Entry, for checkout: Checkout, _ identity: ProjectIdentity, _ intent: Intent
    ) async throws -> Choice? {
        let name = entry.name
        let move = ProjectMove(MemoryClient(endpoints: registry.store.endpoints, options: options))
        let namespace = name + "/" + identity.qualifier
        let reason = "another project has the name \(name), and the earlier memories there can belong to either"
        if try await registry.isGoverned(name) {
            let conflict = ProjectConflict(checkout, identity, cause: "keys or a standard may depend on that name")
            guard intent != .write,
                try await move.plan(from: name, to: namespace, after: entry.createdAt, limit: 1).isEmpty
            else { throw conflict }
            return Choice(
                Project(namespace: name, reason: reason, notice: "This project can only read. \(conflict)"), .readOnly)
        }
        let notice =
            "Two projects are named \(name). Their new memories are apart, but both see the earlier ones. "
            + "To take those of this project, run: \(command(toMove: name, to: namespace)) ID..."
        let choice = Choice(Project(namespace: namespace, reason: reason, notice: notice), .existing)
        if intent == .inspect { return choice }
        if let holder = entry.namespaces.filter({ $0.value == name }).keys.min() {
            var entry = entry
            let first = name + "/" + ProjectIdentity(name: name, address: holder).qualifier
            entry.namespaces = entry.namespaces.mapValues { $0 == name ? first : $0 }
            guard case .refused = try await registry.write(entry) else { return nil }
            throw ProjectConflict(checkout, identity, cause: "the store refused to change its record")
        }
        let others = Set(entry.namespaces.values.filter { $0.hasPrefix(name + "/@") })
        guard others.count == 1, let first = others.first else { return choice }
        for step in try await move.plan(from: name, to: first, after: entry.createdAt) {
            guard let failure = try await move.perform(step) else { continue }
            throw ProjectConflict(checkout, identity, cause: "its memory \(step.id) was not moved: \(failure)")
        }
        return choice
    }

    /// Registers the name in lower case for other clones. The project itself works even if that is refused.
    private func registerLowercase(_ identity: ProjectIdentity, as namespace: String) async throws {
        guard case let name = identity.name.lowercased(), name != identity.name, identity.isRemote else { return }
        var entry = try await registry.entry(name)
        if entry.namespace(of: identity) == nil, try await !registry.hasMemories(name) || entry.version != nil {
            entry.namespaces[identity.address] = namespace
            try await registry.write(entry)
        }
    }

    /// Takes a namespace from the earlier addresses of a checkout, because another project may have one of them.
    private func handOver(_ namespace: String, to identity: ProjectIdentity, _ checkout: Checkout) async throws {
        let earlier = checkout.earlierIdentities
        for name in Set(earlier.flatMap { [$0.name, $0.name.lowercased()] }) {
            for _ in 0..<Self.attemptsMax {
                var entry = try await registry.entry(name)
                let kept = entry.namespaces.filter { address, used in
                    used != namespace || !earlier.contains { $0.matches(address) }
                }
                if kept.count == entry.namespaces.count { break }
                entry.namespaces = kept.merging([identity.address: namespace]) { $1 }
                if try await registry.write(entry) != .conflict { break }
            }
        }
    }

    private func command(toMove source: String, to target: String) -> String {
        store.command(["project", "move", source, target])
    }
}
