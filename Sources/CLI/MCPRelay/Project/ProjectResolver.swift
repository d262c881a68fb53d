import Client
import ClusterTools
import Foundation
import MCP

/// A directory's namespace in one store.
public struct Project: Sendable {
    public var namespace: String
    /// Why the directory has this namespace.
    public var reason: String
    /// What the user should know, such as where earlier memories are.
    public var notice: String?
}

/// Chooses the namespace of a checkout by the rules in docs/guide/projects.md. A registered project costs one read.
public struct ProjectResolver: Sendable {
    /// What the caller is about to do.
    public enum Intent: Sendable {
        /// Changes nothing.
        case inspect
        /// Registers the project only if it has memories, so that opening a directory reserves no name.
        case read
        case write
    }

    private typealias Entry = ProjectRegistry.Entry
    private static let attemptsMax = 8

    private let registry: ProjectRegistry

    public init(_ destination: Destination, options: ClientOptions) {
        self.init(NodeLink(destination, options: options, capabilities: ServerCapabilities()))
    }

    init(_ link: NodeLink) { registry = ProjectRegistry(link: link) }

    /// Opens the connection in advance, which a hook does while it waits for Git.
    public func connect() async throws { _ = try await registry.link.request("/livez") }

    public func project(of checkout: Checkout, to intent: Intent) async throws -> Project {
        if let namespace = checkout.configuredNamespace {
            return Project(namespace: namespace, reason: "`git config mneme.project` names it")
        }
        guard let identity = checkout.identity else {
            return Project(namespace: "global", reason: "\(checkout.root) belongs to no project")
        }
        for _ in 0..<Self.attemptsMax {
            var entry = try await registry.entry(identity.name)
            if let project = try await legacyProject(of: checkout, identity, entry) { return project }
            if let namespace = entry.namespace(of: identity) {
                if intent != .inspect { checkout.recordIdentity() }
                return Project(namespace: namespace, reason: "the store has it registered for \(identity.address)")
            }
            let (project, hasMemories) = try await choose(for: checkout, identity, &entry)
            if intent == .read, project.namespace != identity.name { checkout.recordIdentity() }
            guard intent == .write || (intent == .read && hasMemories) else { return project }
            entry.namespaces[identity.address] = project.namespace
            let result = entry.isReadable ? try await registry.write(entry) : .refused
            if result == .conflict { continue }
            if result == .written { try await finishRegistration(of: checkout, identity, as: project.namespace) }
            checkout.recordIdentity()
            return project
        }
        throw CallFailure("other agents keep changing the registration of the project \(identity.name); try again")
    }

    /// Returns the project's notice, or else looks for memories that may be its own in namespaces that it does not use.
    public func notice(for checkout: Checkout, _ project: Project) async throws -> String? {
        if let notice = project.notice { return notice }
        guard let identity = checkout.identity, checkout.configuredNamespace == nil else { return nil }
        let lowercase = ProjectIdentity(name: identity.name.lowercased(), address: identity.address)
        for other in checkout.earlierIdentities + [lowercase] where other != identity {
            let entry = try await registry.entry(other.name)
            guard let namespace = entry.version == nil ? other.name : entry.namespace(of: other),
                namespace != "global", !(project.namespace + "/").hasPrefix(namespace + "/"),
                try await registry.hasMemories(namespace)
            else { continue }
            return "This project is \(project.namespace). If the memories in \(namespace) belong to it, run: "
                + Self.command(toMove: namespace, to: project.namespace)
        }
        return nil
    }

    /// Lets a renamed repository use its new name, once its memories have moved there.
    public func follow(_ checkout: Checkout, from source: String, to target: String) async throws {
        guard let identity = checkout.identity, identity.name == target else { return }
        for name in Set([target, target.lowercased(), source]) {
            var entry = try await registry.entry(name)
            guard ([identity] + checkout.earlierIdentities).contains(where: { entry.namespace(of: $0) == source })
            else { continue }
            entry.namespaces = entry.namespaces.mapValues { $0 == source ? target : $0 }
            guard try await registry.write(entry) == .written else {
                throw CallFailure("the memories have moved, but the record of \(name) could not be changed")
            }
        }
    }

    /// Keeps a directory, such as a worktree, with the memories or the key that it had under another name.
    private func legacyProject(
        of checkout: Checkout, _ identity: ProjectIdentity, _ own: Entry
    ) async throws -> Project? {
        guard let name = checkout.legacyName, name != identity.name, name.lowercased() != "global" else { return nil }
        let (entry, target) = (try await registry.entry(name), own.namespace(of: identity) ?? identity.name)
        guard name != target, entry.version == nil || entry.adoptedAt.map(checkout.existed) == true,
            try await registry.hasMemories(name) || (entry.isReadable && !own.isReadable)
        else { return nil }
        return Project(
            namespace: name, reason: "earlier releases used it in this directory",
            notice: "This directory has its own memories. To share them with the rest of its repository, run: "
                + Self.command(toMove: name, to: target))
    }

    /// Chooses the namespace of a project that is not registered under its name.
    private func choose(
        for checkout: Checkout, _ identity: ProjectIdentity, _ entry: inout Entry
    ) async throws -> (project: Project, hasMemories: Bool) {
        let named = Project(namespace: identity.name, reason: "it is the name of \(identity.address)")
        // Memories can arrive without the record, as they do from a federation peer.
        if case let own = identity.name + identity.qualifier, try await registry.hasMemories(own) {
            return (Project(namespace: own, reason: "it has the memories of \(identity.address)"), true)
        }
        if entry.version == nil, try await registry.hasMemories(identity.name) {
            entry.adoptedAt = Date().timeIntervalSince1970
            let wasShared = try await registry.hasMemories(identity.name + "/" + identity.qualifier)
            return (wasShared ? try await share(&entry, with: identity) : named, true)
        }
        let lowercase = ProjectIdentity(name: identity.name.lowercased(), address: identity.address)
        for other in [lowercase] + checkout.earlierIdentities.filter(identity.continues) where other != identity {
            guard let namespace = try await registry.entry(other.name).namespace(of: other) else { continue }
            var project = Project(namespace: namespace, reason: "the store has it registered for \(other.address)")
            // A renamed remote looks the same as a new project that began as a clone.
            if other.isRemote, other.name.lowercased() != lowercase.name {
                project.notice =
                    "This repository still shares \(namespace) with \(other.address). If it is a new project, run: "
                    + "git config mneme.project \((identity.name + identity.qualifier).shellWord)"
            }
            return (project, true)
        }
        var apart = Project(
            namespace: identity.name + identity.qualifier, reason: "another project has the name \(identity.name)")
        if !entry.isReadable { return (try await registry.entry(apart.namespace).isReadable ? apart : named, false) }
        if entry.namespaces.values.allSatisfy({ $0.hasPrefix(identity.name + "@") }) { return (named, false) }
        if entry.adoptedAt.map(checkout.existed) == true { return (try await share(&entry, with: identity), true) }
        // Paths differ between teammates, so a key for this name alone is the better evidence.
        if !identity.isRemote, try await !registry.entry(apart.namespace).isReadable {
            return (
                Project(namespace: identity.name, reason: "it is the directory's name, and the key is limited to it"),
                false
            )
        }
        let others = entry.namespaces.values.min() ?? identity.name
        apart.notice =
            "This project is \(apart.namespace), because \(apart.reason). If they are the same project, run: "
            + (checkout.gitDirectory == nil
                ? Self.command(toMove: others, to: apart.namespace) : "git config mneme.project \(others.shellWord)")
        return (apart, false)
    }

    /// Handles a namespace whose old memories can be those of either project. Each gets a namespace below it, from which
    /// it still sees them.
    private func share(_ entry: inout Entry, with identity: ProjectIdentity) async throws -> Project {
        let name = entry.name
        let reason = "another project has the name \(name), and the earlier memories there can belong to either"
        if try await registry.isGoverned(name) {
            return Project(
                namespace: name, reason: reason,
                notice: "This project shares \(name) with another, so that keys and policies keep working. "
                    + "To separate it, run: git config mneme.project \((name + identity.qualifier).shellWord)")
        }
        let holders = entry.namespaces.filter { $0.value == name }.keys.sorted()
        for address in holders {
            entry.namespaces[address] = name + "/" + ProjectIdentity(name: name, address: holders[0]).qualifier
        }
        let namespace = name + "/" + identity.qualifier
        return Project(
            namespace: namespace, reason: reason,
            notice: "Two projects are named \(name). Their new memories are apart, but both see the earlier ones. "
                + "To take those of this project, run: \(Self.command(toMove: name, to: namespace)) ID...")
    }

    /// Registers the name in lower case for other clones, and hands earlier paths over to the new address, because
    /// another project may be created there. The project itself works even if these writes are refused.
    private func finishRegistration(
        of checkout: Checkout, _ identity: ProjectIdentity, as namespace: String
    ) async throws {
        if case let name = identity.name.lowercased(), name != identity.name, identity.isRemote {
            var entry = try await registry.entry(name)
            if entry.namespace(of: identity) == nil, try await !registry.hasMemories(name) || entry.version != nil {
                entry.namespaces[identity.address] = namespace
                try await registry.write(entry)
            }
        }
        for earlier in checkout.earlierIdentities where checkout.hasLeft(earlier) {
            var entry = try await registry.entry(earlier.name)
            guard entry.namespaces.removeValue(forKey: earlier.address) == namespace else { continue }
            entry.namespaces[identity.address] = namespace
            try await registry.write(entry)
        }
    }

    private static func command(toMove source: String, to target: String) -> String {
        "mneme project move \(source.shellWord) \(target.shellWord)"
    }
}
