import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import Posix

/// `mneme lease`: runs a command under a lease, or acquires, renews, releases and lists leases.
struct LeaseSubcommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lease", abstract: "Let one agent at a time work on something.",
        discussion: """
            mneme lease run team/report -- ./write-report.sh
            lease=$(mneme lease acquire team/report --ttl 600)
            mneme store "The report is done" --if-lease "$lease"
            mneme lease release "$lease"
            """,
        subcommands: [Run.self, Acquire.self, Renew.self, Release.self, List.self])

    /// The options of the commands that act as a lease's holder.
    struct Holder: ParsableArguments {
        @Option(name: .long, help: ClientArguments.agentHelp) var agentId: String?
        @OptionGroup var client: ClientArguments

        func validate() throws {
            guard client.ifLease == nil else {
                throw ValidationError("--if-lease guards writes, and does not apply to 'mneme lease'")
            }
        }

        func connect() async throws -> MemoryClient {
            try await client.memoryClient(agentID: try CallerIdentity.agentID(flag: agentId))
        }

        func show(_ lease: HeldLease) {
            let document: JSONValue = [
                "holder": .string(lease.holder), "lease": .string(lease.condition), "name": .string(lease.name),
                "token": .number(lease.token), "ttl_secs": .count(lease.ttlSeconds),
            ]
            print(client.json ? document.text : lease.condition)
        }
    }

    /// A lease that the caller holds, given as one word or two.
    struct Held: ParsableArguments {
        @Argument(help: "NAME/TOKEN, as 'mneme lease acquire' prints it, or the name alone.") var lease: String
        @Argument(help: "The token, if the name stands alone.") var token: UInt64?

        func validate() throws { _ = try parts() }

        func parts() throws -> (name: String, token: UInt64) {
            if let token { return (lease, token) }
            guard let slash = lease.lastIndex(of: "/"), let token = UInt64(lease[slash...].dropFirst()) else {
                throw ValidationError(
                    "'\(lease.escapedLine)' has no token; give NAME/TOKEN, as 'mneme lease list' shows")
            }
            return (String(lease[..<slash]), token)
        }
    }

    struct Run: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run a command while holding a lease.",
            discussion: """
                mneme lease run team/report -- ./write-report.sh

                Waits in line, renews the lease while the command runs, and releases it. The command finds the lease in \
                MNEME_LEASE, which guards the writes of mneme, and its token in MNEME_LEASE_TOKEN. If the lease cannot \
                be renewed, the command gets SIGTERM, and SIGKILL before the lease can have expired.

                The exit status is that of the command, 75 if another holder kept the lease or it was lost, and 127 \
                if the command could not be started.
                """)
        /// `EX_TEMPFAIL` of sysexits.h.
        private static let notHeldStatus: Int32 = 75
        private static let notStartedStatus: Int32 = 127
        /// The longest wait that a node accepts.
        private static let waitSecondsMax = 86_400

        @Argument(help: "Name of the lease, in the form of a namespace.") var name: String
        @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.") var command: [String] = []
        @Option(help: "Seconds for which the lease outlasts a crash of this process.") var ttl = 15
        @Option(help: "Seconds to wait in line; 0 gives up at once.") var wait = waitSecondsMax
        @OptionGroup var holder: Holder

        func validate() throws {
            if command.isEmpty { throw ValidationError("give the command after --: mneme lease run NAME -- COMMAND") }
        }

        func run() async throws {
            let cluster = try await holder.connect()
            let lease = try await acquire(cluster)
            let outer: String?
            do { outer = try await enclosingLeases(of: lease, in: cluster) } catch {
                await release(lease, cluster)
                ProcessLifecycle.end(Self.notHeldStatus, saying: "Error: \(error)")
            }
            let job: ForegroundJob
            do throws(ToolError) {
                job = try ForegroundJob(
                    executable: command[0], arguments: Array(command.dropFirst()),
                    environment: environment(lease, within: outer))
            } catch {
                await release(lease, cluster)
                ProcessLifecycle.end(Self.notStartedStatus, saying: "Error: \(error)")
            }
            let waiting = Task { await job.wait() }
            let renewing = Task {
                defer { waiting.cancel() }
                return await cluster.keepRenewing(lease)
            }
            guard await waiting.value else {
                let loss = await renewing.value
                // The margin covers the time that a killed process needs to end, and clocks that run unevenly.
                await job.stop(by: loss.lease.validUntil - .seconds(ttl) / 10)
                _ = job.finish()
                ProcessLifecycle.end(Self.notHeldStatus, saying: "Error: stopped \(command[0]): \(loss)")
            }
            renewing.cancel()
            let status = job.finish()
            await release(lease, cluster)
            ProcessLifecycle.end(status)
        }

        /// Acquires the lease, and says whom it is waiting for if it has to wait.
        private func acquire(_ cluster: MemoryClient) async throws -> HeldLease {
            do throws(ClientError) {
                do throws(ClientError) { return try await cluster.acquireLease(name, ttlSeconds: ttl) } catch {
                    guard wait != 0, case .refused(_, 409, _) = error else { throw error }
                    if SystemText.isTerminal(STDERR_FILENO) { Console.error("waiting in line for the lease '\(name)'") }
                    return try await cluster.acquireLease(name, ttlSeconds: ttl, waitSeconds: wait)
                }
            } catch {
                guard case .refused(_, 409, _) = error else { throw error }
                ProcessLifecycle.end(Self.notHeldStatus, saying: "Error: \(error)")
            }
        }

        /// Returns the leases of enclosing runs, which guard the command too unless they belong to another cluster.
        /// One cluster has many addresses, so the cluster that holds them decides. If neither key may ask, they count.
        private func enclosingLeases(of lease: HeldLease, in cluster: MemoryClient) async throws -> String? {
            guard let outer = holder.client.store.lease else { return nil }
            let enclosing = try ClientArguments.withoutOptions()
            if enclosing.store.endpoints == holder.client.store.endpoints { return outer }
            let innermost = String(outer.split(separator: ", ").first ?? "")
            let other = try await enclosing.memoryClient()
            guard let isHeld = try await cluster.isHeld(innermost) else {
                return try await other.isHeld(lease.condition) == false ? nil : outer
            }
            if isHeld { return outer }
            if try await other.isHeld(innermost) == true { return nil }
            throw ToolError("the enclosing lease \(innermost) is no longer held")
        }

        /// The variables that make `mneme` in the command write to the same cluster, as the same agent, under the leases.
        private func environment(_ lease: HeldLease, within outer: String?) -> [String: String?] {
            var variables = holder.client.store.environment
            variables[ClientOptions.leaseVariable] = [lease.condition, outer].compactMap(\.self).joined(separator: ", ")
            variables["MNEME_LEASE_TOKEN"] = String(lease.token)
            if let agent = holder.agentId { variables["AI_MEMORY_AGENT_ID"] = agent }
            return variables
        }

        private func release(_ lease: HeldLease, _ cluster: MemoryClient) async {
            do { try await cluster.releaseLease(lease.name, token: lease.token) } catch {
                Console.error(block: "warning: cannot release the lease, which ends within \(ttl) s: \(error)")
            }
        }
    }

    struct Acquire: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Acquire a lease and print NAME/TOKEN.")

        @Argument(help: "Name of the lease, in the form of a namespace.") var name: String
        @Option(help: "Seconds after which the lease ends unless it is renewed.") var ttl = 60
        @Option(help: "Seconds to wait in line if the lease is taken.") var wait = 0
        @OptionGroup var holder: Holder

        func run() async throws {
            holder.show(try await holder.connect().acquireLease(name, ttlSeconds: ttl, waitSeconds: wait))
        }
    }

    struct Renew: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Restart a lease's time to live.")

        @OptionGroup var held: Held
        @Option(help: "New time to live in seconds. (default: unchanged)") var ttl: Int?
        @OptionGroup var holder: Holder

        func run() async throws {
            let (name, token) = try held.parts()
            holder.show(try await holder.connect().renewLease(name, token: token, ttlSeconds: ttl))
        }
    }

    struct Release: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Release a lease.")

        @OptionGroup var held: Held
        @OptionGroup var holder: Holder

        func run() async throws {
            let (name, token) = try held.parts()
            try await holder.connect().releaseLease(name, token: token)
            let document: JSONValue = ["name": .string(name), "released": true, "token": .number(token)]
            print(holder.client.json ? document.text : "released: \(name)")
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show who holds and who waits for each lease.")

        @OptionGroup var client: ClientArguments

        func run() async throws {
            let cluster = try await client.memoryClient()
            if client.json { return print(try await cluster.document("GET", "/api/v2/leases").text) }
            let leases = try await cluster.leases()
            guard !leases.isEmpty else { return print("no leases") }
            var table = TextTable([("LEASE", .left), ("HOLDER", .left), ("WAITING", .left)])
            for lease in leases {
                let condition = lease.name + (lease.token.map { "/\($0)" } ?? "")
                table.add([condition, lease.holder ?? "-", lease.waiting.joined(separator: ", ")])
            }
            print(block: table.text)
        }
    }
}

extension MemoryClient {
    /// Whether the cluster has a lease `NAME/TOKEN`, or nil if the key may not read it.
    fileprivate func isHeld(_ condition: String) async throws(ClientError) -> Bool? {
        let name = QueryString.percentEncoded(
            String(condition[..<(condition.lastIndex(of: "/") ?? condition.endIndex)]))
        do {
            let token = try await document("GET", "/api/v2/leases/" + name)["token"]
            return token.map { condition.hasSuffix("/" + $0.text) } ?? false
        } catch {
            if error.status == 403 { return nil }
            guard error.status == 404 else { throw error }
            return false
        }
    }
}
