// swift-tools-version: 6.2
import Foundation
import PackageDescription

// Imports point downward only; docs/architecture.md shows the floors.
// RaftCore is a target of its own so that the compiler keeps it pure: it can import nothing that does I/O.

/// `MNEME_MUTANTS=1` compiles in the points of `Sources/Failpoint` and the commands that choose an injected bug.
/// `scripts/mutants build` sets it for its patched copy of the tree; the tree itself has no bugs to choose from.
let mutants: [SwiftSetting] = Context.environment["MNEME_MUTANTS"] == nil ? [] : [.define("MUTANTS")]

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioHTTP = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")

let package = Package(
    name: "mneme",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "mneme", targets: ["mneme"]),
        .library(name: "MnemeClient", targets: ["MnemeClient"]),
        .library(name: "DiskShim", type: .dynamic, targets: ["DiskShim"]),
        .library(name: "ClockShim", type: .dynamic, targets: ["ClockShim"]),
    ],
    // The trait is for other packages. The executables of this one speak TLS without it.
    traits: [.trait(name: "TLS", description: "MnemeClient reaches https endpoints, and links the system's libssl.")],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    ],
    targets: [
        // Floor 1: C, one reason each.
        .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
        .systemLibrary(name: "CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
        .systemLibrary(name: "COpenSSL", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        .target(name: "CChecksum"),
        // SQLite on disks that change what they keep.
        .target(name: "CPageSums", dependencies: ["CSQLite", "CChecksum"]),
        .target(name: "CTensorKernels"),
        .target(name: "CVectorKernels"),
        // What a client's connection knows of TLS, so that a client can be built without it.
        .target(name: "Securing", dependencies: [nioCore]),
        .target(name: "TLS", dependencies: ["COpenSSL", "Securing", nioCore]),
        // Points at which a node of a test build can be told to die; nothing in any other build.
        .target(name: "Failpoint", swiftSettings: mutants),

        // Floor 2: consensus, the store, and what both speak.
        .target(name: "JSON"),
        .target(name: "Descriptor"),
        // Times and texts as people type and save them; for every surface and for files.
        .target(name: "Intake"),
        // What agents sign of a memory; for the store and for clients.
        .target(name: "Signing", dependencies: ["COpenSSL", "Intake", "JSON"]),
        // The file that `mneme backup` saves; for nodes and for clients.
        .target(name: "BackupFile", dependencies: ["COpenSSL", "Intake", "JSON"]),
        .target(name: "RaftCore", path: "Sources/Raft/Core"),
        .target(
            name: "Raft",
            dependencies: ["RaftCore", "CLZ4", "CChecksum", "Failpoint"],
            path: "Sources/Raft",
            exclude: ["Core", "TCP"]),
        .target(
            name: "RaftTCP",
            dependencies: [
                "Raft", "RaftCore", "CChecksum", "Intake", "TLS",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ],
            path: "Sources/Raft/TCP"),
        // The nearest vectors, derived from the store's rows.
        .target(name: "VectorIndex", dependencies: ["CVectorKernels", "CChecksum"]),
        .target(
            name: "StateMachine",
            dependencies: ["CSQLite", "CPageSums", "COpenSSL", "Intake", "JSON", "Signing", "VectorIndex", "Failpoint"]),
        // Texts to vectors, before the log.
        .target(name: "Embedding", dependencies: ["CTensorKernels", "COpenSSL", "JSON"]),
        // One HTTP connection, for clients and for nodes that speak to other stores.
        .target(
            name: "Exchange",
            dependencies: ["Securing", nioCore, nioPosix]),
        .target(
            name: "Client",
            dependencies: [
                "Exchange", "JSON",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        // The client as other packages import it.
        .target(
            name: "MnemeClient",
            dependencies: ["Client", "JSON", .target(name: "TLS", condition: .when(traits: ["TLS"]))]),

        // Fetches the files of models; no node does.
        .target(name: "ModelHub", dependencies: ["Embedding", "Exchange", nioCore, nioPosix]),

        // The one file that knows both consensus and the store; a target of its own for the simulator.
        .target(
            name: "StoreMachine",
            dependencies: ["Raft", "StateMachine"]),

        // Floor 3: what faces people and programs.
        .target(name: "HTTP", dependencies: ["Intake", "TLS", nioCore, nioHTTP, nioPosix, logging]),
        // The one way into the cluster, and the one set of operations on top of it.
        .target(name: "Service", dependencies: ["RaftCore", "StateMachine"]),
        .target(
            name: "Operations",
            dependencies: ["BackupFile", "Service", "StateMachine", "Embedding", "JSON", nioPosix, logging]),
        // How v0.6.3 writes its requests, rows and errors.
        .target(name: "Forms", dependencies: ["HTTP", "JSON", "Operations"]),
        .target(name: "MCP", dependencies: ["Forms", "HTTP", "JSON", "Operations"]),
        .target(name: "API", dependencies: ["Forms", "HTTP", "JSON", "MCP", "Operations", "WebConsole", logging]),
        // The page for browsers: its files, their route, and the way to a node without a port.
        .target(name: "CConsolePage", exclude: ["page"]),
        .target(name: "WebConsole", dependencies: ["CConsolePage", "HTTP"]),
        .target(name: "ConsoleBridge", dependencies: ["Client", "HTTP", "JSON", "WebConsole", nioPosix]),
        // What runs beside an agent: its session, the start of its node, and its client's configuration.
        .target(name: "MCPRelay", dependencies: ["Client", "ClusterTools", "Import", "MCP", "PersonalNode", nioPosix]),
        .target(name: "PersonalNode", dependencies: ["Client", "ClusterTools", "JSON", nioPosix]),
        .target(name: "MCPInstall", dependencies: ["ClusterTools", "JSON"]),
        // The command line of v0.6.3.
        .target(
            name: "Commands",
            dependencies: [
                "Client", "ClusterTools", "COpenSSL", "Descriptor", "Forms", "Import", "Intake", "JSON", "MCP",
                "MCPRelay",
                "PersonalNode",
            ]),
        // What the leader tells others.
        .target(
            name: "Federation",
            dependencies: ["Exchange", "Forms", "JSON", "Operations", "Raft", "TLS", nioCore, logging]),
        .target(
            name: "Webhooks",
            dependencies: ["Exchange", "JSON", "Operations", "Raft", "TLS", nioCore, nioPosix, logging]),
        // One running node, put together from all of the above.
        .target(
            name: "Server",
            dependencies: [
                "API", "Federation", "HTTP", "Operations", "Webhooks", "Raft", "RaftTCP", "StoreMachine", "Embedding",
                "Descriptor", "JSON", "TLS", "WebConsole", nioCore, nioPosix, logging,
            ]),
        // What `mneme measure`, `load`, `drill` and `demo` run. No node uses any of it.
        .target(name: "Measurements", dependencies: ["StateMachine", "RaftCore"]),
        .target(name: "Drills", dependencies: ["ClusterTools", "Client", "JSON", nioCore, nioPosix]),
        .target(
            name: "ClusterTools",
            dependencies: [
                "Client", "Descriptor", "Intake", "JSON", "TLS",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),

        // What `mneme backup` and `mneme doctor` run.
        .target(name: "Backup", dependencies: ["BackupFile", "Client", "ClusterTools", "JSON", nioCore, nioPosix]),
        .target(name: "Doctor", dependencies: ["Client", "ClusterTools", "JSON", "Raft", "Server", "TLS", nioPosix]),

        // Knows the files and nodes of another product, which ClusterTools must not: it knows the public API only.
        .target(
            name: "Import",
            dependencies: [
                "ClusterTools", "Client", "Intake", "JSON", "CSQLite", "TLS",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),

        // Judges of histories: pure, know no node.
        .target(name: "Checkers", path: "jepsen-like/Checkers"),
        // Histories of real clusters: their form, and all that can be said of one without a cluster.
        .target(name: "Judges", dependencies: ["Checkers", "JSON"], path: "jepsen-like/Judges"),
        .target(name: "Report", dependencies: ["Judges", "JSON"], path: "jepsen-like/Report"),
        // Preload libraries that stand between a node and its disk and clock, what they share with the harness, and the
        // power cut that goes with them.
        .target(name: "ShimState", path: "jepsen-like/Shims/ShimState"),
        .target(name: "DiskShim", dependencies: ["ShimState"], path: "jepsen-like/Shims/DiskShim"),
        .target(name: "ClockShim", dependencies: ["ShimState"], path: "jepsen-like/Shims/ClockShim"),
        .target(name: "PowerLoss", dependencies: ["ShimState"], path: "jepsen-like/Shims/PowerLoss"),
        // Real processes, hurt on purpose; knows the database by its public API only.
        .target(
            name: "Harness",
            dependencies: [
                "Client", "ClusterTools", "Drills", "JSON", "Judges", "Report", "ShimState", "PowerLoss", "Signing",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            path: "jepsen-like/Harness"),
        .executableTarget(
            name: "mneme-jepsen",
            dependencies: [
                "Harness", "Judges", "ClusterTools", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "jepsen-like/mneme-jepsen"),
        // A node of another product as its protocol describes it: knows nothing of ours but JSON.
        .target(
            name: "FormerPeer",
            dependencies: [
                "JSON",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            path: "jepsen-like/FormerPeer"),
        .executableTarget(
            name: "mneme-former-peer",
            dependencies: ["FormerPeer", .product(name: "ArgumentParser", package: "swift-argument-parser")],
            path: "jepsen-like/mneme-former-peer"),
        .testTarget(name: "FormerPeerTests", dependencies: ["FormerPeer", "JSON"]),
        // These invariants show only over several nodes at once.
        .target(name: "ClusterChecks", dependencies: ["RaftCore"], path: "jepsen-like/ClusterChecks"),
        // The simulator runs whole nodes on virtual time.
        .target(
            name: "Simulator",
            dependencies: ["Raft", "RaftCore", "Checkers", "ClusterChecks"],
            path: "jepsen-like/Simulator",
            exclude: ["Store"]),
        // The product's SQLite store on the simulator's disk.
        .target(
            name: "StoreSimulation",
            dependencies: ["Simulator", "Raft", "StateMachine", "StoreMachine", "CSQLite", "JSON"],
            path: "jepsen-like/Simulator/Store"),

        // Floor 4: argument parsing only.
        .executableTarget(
            name: "mneme",
            dependencies: [
                "Embedding", "ModelHub",
                "Server", "ClusterTools", "Drills", "Measurements", "Import", "Client", "Intake", "Raft", "RaftCore",
                "StateMachine", "Failpoint", "JSON", "MCPRelay", "MCPInstall", "TLS", "Commands",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                "ConsoleBridge", "WebConsole",
                .product(name: "Logging", package: "swift-log"),
                "Backup", "Doctor",
            ],
            swiftSettings: mutants),

        // All interleavings of small clusters of the same core.
        .target(
            name: "ModelChecker", dependencies: ["RaftCore", "ClusterChecks"], path: "jepsen-like/ModelChecker",
            swiftSettings: mutants),
        .executableTarget(
            name: "mneme-sim",
            dependencies: [
                "Simulator", "StoreSimulation", "StateMachine", "ModelChecker", "RaftCore",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "jepsen-like/mneme-sim",
            swiftSettings: mutants),

        // Hostile input: a library for the tests, a command for the millions.
        .target(
            name: "Fuzzers", dependencies: ["API", "StateMachine", "StoreSimulation", "Raft", "JSON"],
            path: "jepsen-like/Fuzzers"),
        .executableTarget(
            name: "mneme-fuzz",
            dependencies: ["Fuzzers", .product(name: "ArgumentParser", package: "swift-argument-parser")],
            path: "jepsen-like/mneme-fuzz"),

        // Federated stores on virtual time.
        .target(
            name: "MeshSimulator",
            dependencies: [
                "API", "Exchange", "Federation", "FormerPeer", "Fuzzers", "HTTP", "JSON", "Judges", "Operations",
                "RaftCore", "Service", "StateMachine", nioCore,
            ],
            path: "jepsen-like/MeshSimulator"),
        .executableTarget(
            name: "mneme-mesh-sim",
            dependencies: [
                "MeshSimulator", "StateMachine", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "jepsen-like/mneme-mesh-sim"),

        // Questions with known answers.
        .executableTarget(
            name: "mneme-eval",
            dependencies: [
                "Client", "JSON", "ClusterTools", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "bench/eval", exclude: ["texts"]),
        // The vector index alone, for the comparison with other libraries.
        .executableTarget(name: "ann-bench", dependencies: ["VectorIndex", "Embedding"], path: "bench/ann/ann-bench"),

        .testTarget(name: "FuzzTests", dependencies: ["Fuzzers"]),
        .testTarget(
            name: "BackupTests", dependencies: ["BackupFile", "ClusterTools", "Doctor", "Exchange", "JSON", "RaftCore"]),
        .testTarget(name: "JSONTests", dependencies: ["JSON"]),
        .testTarget(name: "IntakeTests", dependencies: ["Intake"]),
        // Certificates of every kind, and the programs of others that have to accept them.
        .target(name: "TestCertificates", path: "Tests/TestCertificates"),
        .testTarget(
            name: "TLSTests",
            dependencies: [
                "TLS", "COpenSSL", "TestCertificates",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        .testTarget(name: "RaftCoreTests", dependencies: ["RaftCore", "ClusterChecks"], exclude: ["Dialogues"]),
        .testTarget(
            name: "RaftTests",
            dependencies: [
                "Raft", "RaftCore", "RaftTCP", "Simulator", "TLS", "ClusterTools",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]),
        .testTarget(
            name: "StoreSimulationTests",
            dependencies: [
                "StoreSimulation", "MeshSimulator", "Simulator", "Raft", "StateMachine", "StoreMachine", "JSON",
            ],
            exclude: ["Fixtures"]),
        .testTarget(
            name: "JepsenLikeTests", dependencies: ["Simulator", "Checkers", "ModelChecker", "Raft", "RaftCore"]),
        .testTarget(
            name: "HarnessTests",
            dependencies: [
                "Harness", "Client", "JSON",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        .testTarget(name: "JudgesTests", dependencies: ["Judges", "JSON"]),
        .testTarget(name: "ReportTests", dependencies: ["Report", "Judges", "JSON"]),
        .testTarget(
            name: "EmbeddingTests", dependencies: ["Embedding", "CTensorKernels", "JSON"], exclude: ["Fixtures"]),
        .testTarget(
            name: "VectorIndexTests", dependencies: ["VectorIndex", "CVectorKernels", "CChecksum"]),
        .testTarget(name: "StateMachineTests", dependencies: ["StateMachine", "VectorIndex", "JSON"]),
        .testTarget(
            name: "ServerTests",
            dependencies: [
                "Server", "StateMachine", "Raft", "RaftCore", "Client", "Exchange", "ClusterTools", "Harness", "JSON",
                "TLS", "Drills", "MCPRelay", "MCPInstall",
                "TestCertificates", "Embedding", "ModelHub",
                .product(name: "Logging", package: "swift-log"),
                "ConsoleBridge", "WebConsole",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ]),
        .testTarget(
            name: "EndToEndTests",
            dependencies: [
                "mneme", "Client", "ClusterTools", "Import", "Harness", "JSON", "CSQLite", "TestCertificates",
                "FormerPeer", "ShimState", "MnemeClient", "Commands",
            ]),
    ],
    swiftLanguageModes: [.v6]
)

// Names of targets must be unique among all packages of a program, also of those targets that it does not use. So a copy
// that SwiftPM has checked out as a dependency shows the client alone, and leaves `Server`, `API` or `MCP` to others.
let besideThis = URL(fileURLWithPath: Context.packageDirectory).deletingLastPathComponent()
if besideThis.lastPathComponent == "checkouts",
    FileManager.default.fileExists(atPath: besideThis.deletingLastPathComponent().path + "/repositories")
{
    var needed = ["MnemeClient"]
    var kept: [Target] = []
    while let name = needed.popLast() {
        guard let target = package.targets.first(where: { $0.name == name }), !kept.contains(where: { $0 === target })
        else { continue }
        kept.append(target)
        for dependency in target.dependencies {
            if case .byNameItem(let name, _) = dependency { needed.append(name) }
            if case .targetItem(let name, _) = dependency { needed.append(name) }
        }
    }
    package.targets = kept
    package.products.removeAll { $0.name != "MnemeClient" }
}
