// swift-tools-version: 6.2
import Foundation
import PackageDescription

// Each group of targets below is one folder. docs/internals/architecture.md shows which folder may import which.
// A target lists every module that its `import` lines name; `scripts/swift` makes an undeclared import an error.

/// `MNEME_MUTANTS=1` compiles in the failpoints and the options that select an injected bug. `scripts/mutants build`
/// sets it for its patched copy of the tree. The tree itself contains no injected bugs.
let mutants: [SwiftSetting] = Context.environment["MNEME_MUTANTS"] == nil ? [] : [.define("MUTANTS")]

/// `MNEME_TESTABLE=1` lets tests import the modules of an optimised build. `.ci/run` sets it.
let isTestable = Context.environment["MNEME_TESTABLE"] != nil

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioHTTP = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")

// MARK: Targets

/// Libraries and data formats that the other folders share.
let support: [Target] = [
    .systemLibrary(
        name: "CSQLite", path: "Sources/Support/CSQLite", pkgConfig: "sqlite3", providers: [.apt(["libsqlite3-dev"])]),
    .systemLibrary(
        name: "COpenSSL", path: "Sources/Support/COpenSSL", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CZlib", path: "Sources/Support/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
    .systemLibrary(
        name: "CPostgres", path: "Sources/Support/CPostgres", pkgConfig: "libpq", providers: [.apt(["libpq-dev"])]),
    .target(name: "CAffinity", path: "Sources/Support/CAffinity"),
    .target(name: "CAllocator", path: "Sources/Support/CAllocator"),
    .target(name: "CChecksum", path: "Sources/Support/CChecksum"),
    .target(name: "CSocketOwner", path: "Sources/Support/CSocketOwner"),
    .target(name: "SocketOwner", dependencies: ["CSocketOwner", nioCore], path: "Sources/Support/SocketOwner"),
    .target(name: "Version", path: "Sources/Support/Version"),
    .target(name: "Randomness", path: "Sources/Support/Randomness"),
    .target(name: "Retry", path: "Sources/Support/Retry"),
    .target(name: "JSON", path: "Sources/Support/JSON"),
    .target(name: "TextFormats", path: "Sources/Support/TextFormats"),
    .target(name: "Posix", dependencies: ["MnemeThreads"], path: "Sources/Support/Posix"),
    .target(name: "MnemeCrypto", dependencies: ["COpenSSL", "JSON", "TextFormats"], path: "Sources/Support/Crypto"),
    .target(
        name: "BackupFormat", dependencies: ["JSON", "MnemeCrypto", "TextFormats"], path: "Sources/Support/BackupFormat"
    ),
    .target(name: "Failpoint", path: "Sources/Support/Failpoint", swiftSettings: mutants),
    .target(
        name: "TLS", dependencies: ["COpenSSL", "MnemeTLSInterface", "TextFormats", nioCore],
        path: "Sources/Support/TLS"),
    .target(
        name: "HTTPServer",
        dependencies: ["CMnemeHTTPDate", "SocketOwner", "TextFormats", "TLS", logging, nioCore, nioHTTP, nioPosix],
        path: "Sources/Support/HTTPServer"),
    // These four have a prefix because they are compiled into the programs that use `MnemeClient`.
    .target(name: "CMnemeHTTPDate", path: "Sources/Support/CHTTPDate"),
    .target(name: "MnemeThreads", path: "Sources/Support/Threads"),
    .target(name: "MnemeTLSInterface", dependencies: [nioCore], path: "Sources/Support/TLSInterface"),
    .target(
        name: "MnemeHTTPClient",
        dependencies: ["CMnemeHTTPDate", "MnemeThreads", "MnemeTLSInterface", nioCore, nioHTTP, nioPosix],
        path: "Sources/Support/HTTPClient"),
    .target(
        name: "LegacySync", dependencies: ["MnemeHTTPClient", "MnemeTLSInterface", "TextFormats", nioCore],
        path: "Sources/Support/LegacySync"),
]

/// Consensus. `RaftCore` depends only on a seeded random number generator, so that the compiler keeps it free of I/O.
let raft: [Target] = [
    .systemLibrary(name: "CLZ4", path: "Sources/Raft/CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
    .target(name: "RaftCore", dependencies: ["Randomness"], path: "Sources/Raft/Core"),
    .target(
        name: "Raft", dependencies: ["CChecksum", "CLZ4", "Failpoint", "RaftCore", "TextFormats"],
        path: "Sources/Raft", exclude: ["CLZ4", "Core", "TCP"]),
    .target(
        name: "RaftTCP",
        dependencies: ["MnemeHTTPClient", "Raft", "SocketOwner", "TextFormats", "TLS", logging, nioCore, nioPosix],
        path: "Sources/Raft/TCP"),
]

/// The replicated rules, the SQLite store that runs them and serves reads, and its vector index.
let stateMachine: [Target] = [
    .target(
        name: "CPageChecksums", dependencies: ["CChecksum", "CSQLite"], path: "Sources/StateMachine/CPageChecksums"),
    .target(name: "CVectorKernels", path: "Sources/StateMachine/CVectorKernels"),
    .target(
        name: "VectorIndex", dependencies: ["CChecksum", "CVectorKernels"], path: "Sources/StateMachine/VectorIndex"),
    .target(
        name: "StateMachine",
        dependencies: ["CPageChecksums", "CSQLite", "JSON", "MnemeCrypto", "TextFormats", "VectorIndex"],
        path: "Sources/StateMachine", exclude: ["CPageChecksums", "CVectorKernels", "Store", "VectorIndex"]),
    .target(
        name: "MnemeStore",
        dependencies: ["CPageChecksums", "CSQLite", "Failpoint", "JSON", "StateMachine", "TextFormats", "VectorIndex"],
        path: "Sources/StateMachine/Store"),
]

/// Model inference and model downloads.
let embedding: [Target] = [
    .target(name: "CTensorKernels", path: "Sources/Embedding/CTensorKernels"),
    .target(name: "CJudgeWeights", path: "Sources/Embedding/CJudgeWeights", exclude: ["judge.safetensors"]),
    .target(
        name: "Embedding", dependencies: ["CJudgeWeights", "CTensorKernels", "JSON", "MnemeCrypto"],
        path: "Sources/Embedding/Inference"),
    .target(
        name: "ModelHub", dependencies: ["Embedding", "MnemeHTTPClient", nioCore, nioPosix],
        path: "Sources/Embedding/ModelHub"),
]

/// The HTTP API client. Other packages import it as `MnemeClient`.
let client: [Target] = [
    .target(
        name: "Client", dependencies: ["JSON", "MnemeHTTPClient", "MnemeTLSInterface", nioCore, nioPosix],
        path: "Sources/Client/Core"),
    .target(
        name: "MnemeClient", dependencies: ["Client", "JSON", .target(name: "TLS", condition: .when(traits: ["TLS"]))],
        path: "Sources/Client/MnemeClient"),
]

/// One running node: its interfaces, operations and background jobs.
let server: [Target] = [
    .target(name: "RaftAdapter", dependencies: ["Raft", "MnemeStore"], path: "Sources/Server/RaftAdapter"),
    .target(
        name: "Service", dependencies: ["MnemeThreads", "RaftCore", "Retry", "MnemeStore"],
        path: "Sources/Server/Service"),
    .target(name: "Gossip", dependencies: ["RaftCore", "StateMachine"], path: "Sources/Server/Gossip"),
    .target(
        name: "Operations",
        dependencies: [
            "BackupFormat", "Embedding", "Gossip", "JSON", "MnemeCrypto", "MnemeHTTPClient", "Retry", "Service",
            "MnemeStore", "TextFormats", "Version", logging, nioCore, nioPosix,
        ],
        path: "Sources/Server/Operations"),
    .target(name: "APICodec", dependencies: ["HTTPServer", "JSON", "Operations"], path: "Sources/Server/APICodec"),
    .target(
        name: "MCP", dependencies: ["APICodec", "HTTPServer", "JSON", "Operations", "Version"],
        path: "Sources/Server/MCP"),
    .target(
        name: "API",
        dependencies: [
            "APICodec", "BackupFormat", "HTTPServer", "JSON", "MCP", "Operations", "TextFormats", "Version",
            "WebConsole", logging,
        ],
        path: "Sources/Server/API"),
    .target(name: "CConsolePage", path: "Sources/Server/Console/CConsolePage", exclude: ["page"]),
    .target(
        name: "WebConsole", dependencies: ["CConsolePage", "HTTPServer"], path: "Sources/Server/Console/WebConsole"),
    .target(
        name: "Federation",
        dependencies: [
            "APICodec", "JSON", "LegacySync", "MnemeHTTPClient", "Operations", "Retry", "Service", "MnemeStore",
            "TextFormats", "TLS", logging, nioCore,
        ], path: "Sources/Server/Federation"),
    .target(name: "Fleet", dependencies: ["MnemeHTTPClient", "Operations", nioCore], path: "Sources/Server/Fleet"),
    .target(
        name: "Webhooks",
        dependencies: [
            "JSON", "MnemeHTTPClient", "Operations", "Retry", "Service", "MnemeStore", "TLS", logging, nioCore,
            nioPosix,
        ], path: "Sources/Server/Webhooks"),
    .target(
        name: "Server",
        dependencies: [
            "API", "BackupFormat", "CAffinity", "Embedding", "Federation", "Fleet", "Gossip", "HTTPServer", "JSON",
            "MnemeHTTPClient", "Operations", "Posix", "Raft", "RaftAdapter", "RaftTCP", "Retry", "Service",
            "SocketOwner",
            "MnemeStore", "MnemeThreads",
            "TextFormats", "TLS", "Version", "WebConsole", "Webhooks", logging, nioCore, nioPosix,
        ], path: "Sources/Server/Node"),
]

// jemalloc stops on a kernel with larger pages than it was built for, and their size varies on other processors.
#if arch(x86_64)
let allocator: [LinkerSetting] = [.linkedLibrary("jemalloc", .when(configuration: .release))]
#else
let allocator: [LinkerSetting] = []
#endif

/// The executables `mneme` and `mneme-index`, and the code behind their commands.
let commandLine: [Target] = [
    .target(
        name: "ClusterTools",
        dependencies: ["BackupFormat", "Client", "JSON", "Posix", "TextFormats", "TLS", nioCore, nioPosix],
        path: "Sources/CLI/ClusterTools"),
    .target(
        name: "PersonalNode",
        dependencies: [
            "Client", "ClusterTools", "HTTPServer", "JSON", "MnemeCrypto", "Posix", "SocketOwner", "TextFormats",
            "WebConsole",
            nioPosix,
        ],
        path: "Sources/CLI/PersonalNode"),
    .target(
        name: "Import",
        dependencies: [
            "Client", "ClusterTools", "CSQLite", "JSON", "LegacySync", "MnemeHTTPClient", "Posix", "Retry",
            "TextFormats", "TLS",
            nioCore, nioPosix,
        ],
        path: "Sources/CLI/Import"),
    .target(
        name: "StoreAccess",
        dependencies: [
            "APICodec", "Client", "ClusterTools", "Import", "JSON", "MCP", "MnemeCrypto", "PersonalNode", "Posix",
            "Retry", "TextFormats", nioPosix,
        ], path: "Sources/CLI/StoreAccess"),
    .target(
        name: "Projects",
        dependencies: [
            "Client", "ClusterTools", "JSON", "MCP", "MnemeCrypto", "PersonalNode", "Posix", "StoreAccess",
            "TextFormats",
        ], path: "Sources/CLI/Projects"),
    .target(
        name: "Mining",
        dependencies: [
            // It passes on the options of Client without importing it. See `reexports`.
            "Client", "ClusterTools", "CZlib", "Import", "JSON", "MnemeCrypto", "PersonalNode", "Posix", "Projects",
            "StoreAccess", "TextFormats",
        ], path: "Sources/CLI/Mining"),
    .target(
        name: "MCPRelay",
        dependencies: [
            "Client", "ClusterTools", "Import", "JSON", "MCP", "Mining", "MnemeCrypto", "MnemeHTTPClient",
            "MnemeThreads", "Operations", "PersonalNode", "Posix", "Projects", "Retry", "StoreAccess", "TextFormats",
            "Version", nioPosix,
        ], path: "Sources/CLI/MCPRelay"),
    .target(
        name: "LegacyCLI",
        dependencies: [
            "APICodec", "Client", "ClusterTools", "Import", "JSON", "MCP", "MCPRelay", "Mining", "MnemeCrypto",
            "PersonalNode", "Posix", "Projects", "Retry", "StoreAccess", "TextFormats",
        ], path: "Sources/CLI/LegacyCLI"),
    .target(
        name: "Doctor",
        dependencies: [
            "Client", "ClusterTools", "Embedding", "Import", "JSON", "MCPRelay", "Mining", "PersonalNode", "Posix",
            "Projects", "Raft", "Server", "StateMachine", "StoreAccess", "TLS", nioCore, nioPosix,
        ],
        path: "Sources/CLI/Doctor"),
    .target(
        name: "Drills", dependencies: ["Client", "ClusterTools", "JSON", "Posix", "Randomness", nioCore, nioPosix],
        path: "Sources/CLI/Drills"),
    .target(name: "Benchmarks", dependencies: ["RaftCore", "MnemeStore"], path: "Sources/CLI/Benchmarks"),
    .executableTarget(
        name: "mneme",
        dependencies: [
            "BackupFormat", "Benchmarks", "CAllocator", "Client", "ClusterTools", "Doctor", "Drills", "Embedding",
            "Failpoint", "Federation", "Import", "JSON", "LegacyCLI", "LegacySync", "MCP", "MCPRelay", "Mining",
            "MnemeCrypto",
            "ModelHub", "Operations", "PersonalNode", "Posix", "Projects", "Raft", "RaftCore", "RaftTCP", "Retry",
            "Server", "MnemeStore", "StoreAccess", "TextFormats", "TLS", "Version", "WebConsole", argumentParser,
            logging,
        ], path: "Sources/CLI/mneme", swiftSettings: mutants, linkerSettings: allocator),
    .target(
        name: "SharedIndex",
        dependencies: ["Client", "ClusterTools", "CPostgres", "JSON", "MnemeThreads", "TextFormats"],
        path: "Sources/CLI/SharedIndex"),
    .executableTarget(
        name: "mneme-index",
        dependencies: [
            "Client", "ClusterTools", "HTTPServer", "JSON", "MnemeCrypto", "MnemeHTTPClient", "PersonalNode", "Posix",
            "SharedIndex", "Version", argumentParser,
        ], path: "Sources/CLI/mneme-index"),
]

/// The simulators, the model checker and the fault-injection harness. None of this is part of the product.
let faultInjection: [Target] = [
    .target(name: "SimulationCheckers", path: "jepsen-like/Checkers/Simulation"),
    .target(
        name: "HistoryCheckers", dependencies: ["JSON", "SimulationCheckers"], path: "jepsen-like/Checkers/History"),
    .target(name: "InvariantCheckers", dependencies: ["RaftCore"], path: "jepsen-like/Checkers/Invariants"),
    .target(
        name: "Simulator", dependencies: ["InvariantCheckers", "Raft", "SimulationCheckers", "TextFormats"],
        path: "jepsen-like/Simulator", exclude: ["Gossip", "Store"]),
    .target(
        name: "GossipSimulation", dependencies: ["Gossip", "RaftCore", "StateMachine"],
        path: "jepsen-like/Simulator/Gossip"),
    .target(
        name: "StoreSimulation", dependencies: ["CSQLite", "JSON", "Raft", "RaftAdapter", "Simulator", "MnemeStore"],
        path: "jepsen-like/Simulator/Store"),
    .target(
        name: "MeshSimulator",
        dependencies: [
            "API", "Federation", "HistoryCheckers", "HTTPServer", "JSON", "LegacyPeer", "LocalStore", "MnemeHTTPClient",
            "Operations", "RaftCore", "Service", "MnemeStore", nioCore,
        ], path: "jepsen-like/MeshSimulator"),
    .target(
        name: "FleetSimulator",
        dependencies: [
            "API", "HTTPServer", "JSON", "LocalStore", "Operations", "RaftCore", "Service", "SimulationCheckers",
            "MnemeStore",
        ], path: "jepsen-like/FleetSimulator"),
    .target(name: "LocalStore", dependencies: ["Service", "MnemeStore"], path: "jepsen-like/LocalStore"),
    .target(name: "ModelChecker", dependencies: ["RaftCore"], path: "jepsen-like/ModelChecker", swiftSettings: mutants),
    .target(
        name: "Fuzzers",
        dependencies: [
            "API", "HTTPServer", "JSON", "LocalStore", "Operations", "Raft", "Randomness", "Service", "MnemeStore",
            "StoreSimulation",
        ], path: "jepsen-like/Fuzzers"),
    .target(
        name: "Combinations",
        dependencies: [
            "API", "HTTPServer", "JSON", "LocalStore", "MnemeCrypto", "Operations", "Randomness", "TextFormats",
        ], path: "jepsen-like/Combinations"),
    .target(name: "LegacyPeer", dependencies: ["JSON", nioCore, nioHTTP, nioPosix], path: "jepsen-like/LegacyPeer"),
    .target(name: "Report", dependencies: ["HistoryCheckers", "JSON"], path: "jepsen-like/Report"),
    .target(
        name: "Harness",
        dependencies: [
            "Client", "ClusterTools", "Drills", "HistoryCheckers", "JSON", "MnemeCrypto", "Posix", "PowerLoss",
            "Randomness", "Report", "ShimState", "TextFormats", nioCore, nioHTTP, nioPosix,
        ], path: "jepsen-like/Harness"),
    .target(name: "ShimState", path: "jepsen-like/Shims/ShimState"),
    .target(name: "DiskShim", dependencies: ["ShimState"], path: "jepsen-like/Shims/DiskShim"),
    .target(name: "ClockShim", dependencies: ["ShimState"], path: "jepsen-like/Shims/ClockShim"),
    .target(name: "NameShim", path: "jepsen-like/Shims/NameShim"),
    .target(name: "PowerLoss", dependencies: ["ShimState"], path: "jepsen-like/Shims/PowerLoss"),
    .executableTarget(
        name: "mneme-jepsen",
        dependencies: [
            "Client", "ClusterTools", "Harness", "HistoryCheckers", "JSON", "Posix", "Report", argumentParser,
        ],
        path: "jepsen-like/Tools/mneme-jepsen"),
    .executableTarget(
        name: "mneme-sim",
        dependencies: [
            "Combinations", "FleetSimulator", "Fuzzers", "GossipSimulation", "MeshSimulator", "ModelChecker", "Raft",
            "RaftCore", "Simulator", "MnemeStore", "StoreSimulation", argumentParser,
        ], path: "jepsen-like/Tools/mneme-sim", swiftSettings: mutants),
    .executableTarget(
        name: "mneme-former-peer", dependencies: ["LegacyPeer", argumentParser],
        path: "jepsen-like/Tools/mneme-former-peer"),
]

/// The recall evaluation and the vector index benchmark.
let benchmarks: [Target] = [
    .executableTarget(
        name: "mneme-eval", dependencies: ["Client", "ClusterTools", "JSON", "Posix", "Randomness", argumentParser],
        path: "bench/eval", exclude: ["texts"]),
    .executableTarget(name: "ann-bench", dependencies: ["Embedding", "VectorIndex"], path: "bench/ann/ann-bench"),
]

/// `<Target>Tests` tests one target. `EndToEndTests` runs the executable.
let tests: [Target] = [
    .target(name: "TestFiles", path: "Tests/TestFiles"),
    // Shared fixtures. It is a test target because it uses `@testable import`, which a release build rejects.
    .testTarget(
        name: "TestSupport",
        dependencies: [
            "API", "Client", "ClusterTools", "HTTPServer", "JSON", "LocalStore", "MCP", "MnemeCrypto", "Operations",
            "Posix", "Raft", "Randomness", "Server", "Service", "StateMachine", "MnemeStore", "Webhooks", logging,
            nioCore,
            nioPosix,
        ]),
    .testTarget(name: "GossipTests", dependencies: ["Gossip", "GossipSimulation", "StateMachine"]),
    .testTarget(
        name: "APITests",
        dependencies: [
            "API", "Client", "HTTPServer", "JSON", "MCP", "MnemeCrypto", "MnemeHTTPClient", "Operations",
            "Raft", "Server", "Service", "StateMachine", "MnemeStore", "TestFiles", "TestSupport", "TextFormats",
            "Webhooks", logging, nioCore, nioPosix,
        ],
        exclude: ["Fixtures"]),
    .testTarget(
        name: "BackupFormatTests", dependencies: ["BackupFormat", "JSON", "MnemeCrypto", "RaftCore", "TextFormats"]),
    .testTarget(name: "ClientTests", dependencies: ["Client", "JSON", "TestSupport"]),
    .testTarget(
        name: "ClusterToolsTests",
        dependencies: [
            "Client", "ClusterTools", "Drills", "JSON", "MCPRelay", "Posix", "Randomness", "Report", "StateMachine",
            "TestSupport",
        ]),
    .testTarget(name: "CombinationsTests", dependencies: ["Combinations", "JSON", "Operations"]),
    .testTarget(name: "DoctorTests", dependencies: ["Client", "Doctor", "JSON", "StoreAccess", "TestSupport"]),
    .testTarget(
        name: "DrillsTests",
        dependencies: ["Client", "ClusterTools", "Drills", "JSON", "Posix", "TestSupport", nioCore, nioPosix]),
    .testTarget(name: "EmbeddingTests", dependencies: ["CTensorKernels", "Embedding", "JSON"], exclude: ["Fixtures"]),
    .testTarget(
        name: "EndToEndTests",
        dependencies: [
            "Client", "ClusterTools", "CSQLite", "Drills", "Harness", "Import", "JSON", "LegacyCLI", "LegacyPeer",
            "mneme", "MnemeClient", "PersonalNode", "Posix", "Raft", "Randomness", "ShimState", "StoreAccess",
            "TestFiles", "TestSupport",
        ], exclude: ["prelude.sh"]),
    .testTarget(
        name: "FederationTests",
        dependencies: [
            "Federation", "HTTPServer", "JSON", "LegacyPeer", "LegacySync", "MnemeHTTPClient", "Operations",
            "MnemeStore",
            "TestSupport", "TLS", logging, nioCore, nioPosix,
        ]),
    .testTarget(name: "FleetTests", dependencies: ["Fleet", "HTTPServer", "Operations", "TestSupport", nioPosix]),
    .testTarget(name: "FuzzersTests", dependencies: ["Fuzzers"]),
    .testTarget(
        name: "HTTPServerTests",
        dependencies: ["HTTPServer", "JSON", "Server", "TestFiles", "TestSupport", "TLS", nioCore, nioPosix]),
    .testTarget(
        name: "HarnessTests",
        dependencies: ["Client", "Harness", "HistoryCheckers", "JSON", "Randomness", "TestSupport", nioCore, nioPosix]),
    .testTarget(
        name: "HistoryCheckersTests", dependencies: ["HistoryCheckers", "JSON", "Randomness", "SimulationCheckers"]),
    .testTarget(name: "JSONTests", dependencies: ["JSON", "Randomness"]),
    .testTarget(name: "LegacyPeerTests", dependencies: ["JSON", "LegacyPeer", "TestSupport"]),
    .testTarget(name: "LegacySyncTests", dependencies: ["LegacySync"]),
    .testTarget(
        name: "MCPRelayTests",
        dependencies: [
            "Client", "ClusterTools", "HTTPServer", "JSON", "MCP", "MCPRelay", "Mining", "Posix", "Projects",
            "Randomness", "StoreAccess", "TestSupport",
        ]),
    .testTarget(
        name: "MCPTests", dependencies: ["API", "HTTPServer", "JSON", "MCP", "Operations", "Randomness", "TestSupport"]),
    .testTarget(
        name: "MiningTests", dependencies: ["Import", "JSON", "Mining", "Posix", "Randomness", "TestFiles"]),
    .testTarget(name: "MnemeCryptoTests", dependencies: ["JSON", "MnemeCrypto", "TextFormats"]),
    .testTarget(
        name: "MnemeHTTPClientTests",
        dependencies: [
            "Client", "MnemeHTTPClient", "MnemeThreads", "RaftCore", "TestSupport", nioCore, nioEmbedded, nioPosix,
        ]),
    .testTarget(
        name: "ModelHubTests",
        dependencies: [
            "ClusterTools", "Embedding", "ModelHub", "Posix", "RaftCore", "MnemeStore", "TestSupport", "TextFormats",
        ]),
    .testTarget(name: "OperationsTests", dependencies: ["Operations", "Retry", "MnemeStore"]),
    .testTarget(name: "PersonalNodeTests", dependencies: ["Client", "HTTPServer", "PersonalNode", "TestSupport"]),
    .testTarget(name: "RaftCoreTests", dependencies: ["InvariantCheckers", "RaftCore"], exclude: ["Dialogues"]),
    .testTarget(
        name: "RaftTests",
        dependencies: [
            "ClusterTools", "Posix", "Raft", "RaftCore", "RaftTCP", "Simulator", "TestFiles", "TextFormats", "TLS",
            logging, nioCore,
            nioPosix,
        ]),
    .testTarget(name: "ReportTests", dependencies: ["HistoryCheckers", "JSON", "Report"]),
    .testTarget(
        name: "ServerTests",
        dependencies: [
            "API", "CAffinity", "Client", "ClusterTools", "Drills", "Embedding", "HTTPServer", "JSON",
            "MnemeHTTPClient",
            "Operations", "Posix", "Raft", "RaftAdapter", "RaftTCP", "Randomness", "Server", "Service", "StateMachine",
            "MnemeStore", "MnemeThreads",
            "TestFiles", "TestSupport", "Version", logging,
        ]),
    .testTarget(name: "SharedIndexTests", dependencies: ["JSON", "RaftCore", "SharedIndex"]),
    .testTarget(
        name: "SimulatorTests", dependencies: ["ModelChecker", "Raft", "RaftCore", "SimulationCheckers", "Simulator"]),
    .testTarget(
        name: "StateMachineTests",
        dependencies: ["CSQLite", "JSON", "RaftCore", "StateMachine", "MnemeStore", "TestFiles", "VectorIndex"],
        exclude: ["Releases/Logs"]),
    .testTarget(
        name: "StoreSimulationTests",
        dependencies: [
            "FleetSimulator", "JSON", "MeshSimulator", "Raft", "RaftAdapter", "Simulator", "StateMachine", "MnemeStore",
            "StoreSimulation",
        ],
        exclude: ["Fixtures"]),
    .testTarget(
        name: "TLSTests",
        dependencies: ["COpenSSL", "RaftCore", "TestFiles", "TLS", nioCore, nioEmbedded, nioPosix]),
    .testTarget(name: "TextFormatsTests", dependencies: ["RaftCore", "TextFormats"]),
    .testTarget(
        name: "VectorIndexTests",
        dependencies: ["CChecksum", "CVectorKernels", "Randomness", "TestFiles", "VectorIndex"]),
    .testTarget(
        name: "WebhooksTests",
        dependencies: [
            "JSON", "MnemeHTTPClient", "Operations", "Server", "StateMachine", "MnemeStore", "TestFiles",
            "TestSupport", "TLS",
            "Webhooks", nioCore, nioHTTP, nioPosix,
        ]),
]

// MARK: Package

let package = Package(
    name: "mneme",
    // For `MnemeClient`. The server and the tools build on Linux only.
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "mneme", targets: ["mneme"]),
        .executable(name: "mneme-index", targets: ["mneme-index"]),
        .library(name: "MnemeClient", targets: ["MnemeClient"]),
        .library(name: "DiskShim", type: .dynamic, targets: ["DiskShim"]),
        .library(name: "ClockShim", type: .dynamic, targets: ["ClockShim"]),
        .library(name: "NameShim", type: .dynamic, targets: ["NameShim"]),
    ],
    // The trait is for packages that use `MnemeClient`. The executables of this package always support TLS.
    traits: [.trait(name: "TLS", description: "MnemeClient reaches https endpoints, and links the system's libssl.")],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        // `SharedCommands` relies on how this library reflects on a command, which a minor release may change.
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.2")),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    ],
    targets: [support, raft, stateMachine, embedding, client, server, commandLine, faultInjection, benchmarks, tests]
        .flatMap { $0 },
    swiftLanguageModes: [.v6]
)

// SwiftPM recompiles a module only after a change in a direct dependency. One that sees a type through a re-export would
// keep its old layout, and crash. The linter requires each `@_exported import` here. A module comes before those that it
// exports.
let reexports: KeyValuePairs = [
    "MnemeClient": "Client", "MnemeClient": "JSON", "Client": "MnemeHTTPClient", "Raft": "RaftCore",
    "RaftCore": "Randomness", "Operations": "Service", "Operations": "MnemeStore", "MnemeStore": "StateMachine",
    "StateMachine": "MnemeCrypto", "StateMachine": "TextFormats",
]
for target in package.targets {
    for (module, exported) in reexports {
        let names = target.dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
        if names.contains(module), !names.contains(exported) { target.dependencies.append(.byName(name: exported)) }
    }
}

// No build optimises these modules, because they mostly wait for the product. They compile up to six times faster.
var unoptimised = ["mneme-jepsen", "Harness", "Report"] + tests.map(\.name)
// CI and the search for mutants run these tools briefly or not at all.
if isTestable || !mutants.isEmpty {
    unoptimised += ["Combinations", "HistoryCheckers", "LegacyPeer"] + benchmarks.map(\.name)
}
// The test program links `mneme`. If that is optimised, Swift 6.3 starts its asynchronous `main` instead of the tests.
if isTestable { unoptimised.append("mneme") }
if !mutants.isEmpty { unoptimised += commandLine.map(\.name) }
// Small modules that even a debug build optimises, because the tests would spend a tenth of their time in them.
let optimised =
    Context.environment["MNEME_DEBUGGER"] == nil
    ? ["Embedding", "JSON", "Randomness", "TextFormats", "VectorIndex"] : []
for target in package.targets where target.type != .system {
    var settings = target.swiftSettings ?? []
    if unoptimised.contains(target.name) { settings.append(.unsafeFlags(["-Onone"])) }
    if optimised.contains(target.name) { settings.append(.unsafeFlags(["-O"])) }
    if isTestable { settings.append(.unsafeFlags(["-enable-testing"])) }
    target.swiftSettings = settings
}

/// Removes every target and product that the named targets do not need.
func keepOnly(_ names: [String], in package: Package) {
    var needed = names
    var kept: Set<String> = []
    while let name = needed.popLast() {
        guard let target = package.targets.first(where: { $0.name == name }), kept.insert(name).inserted
        else { continue }
        for dependency in target.dependencies {
            if case .byNameItem(let name, _) = dependency { needed.append(name) }
            if case .targetItem(let name, _) = dependency { needed.append(name) }
        }
    }
    package.targets.removeAll { !kept.contains($0.name) }
    package.products.removeAll { !kept.contains($0.name) }
}

// Target names must be unique across all packages of a program, including targets that it does not use. A copy that
// SwiftPM has checked out as a dependency therefore exposes only the client, which leaves names such as `Server`, `API`
// and `MCP` free for other packages.
let parentDirectory = URL(fileURLWithPath: Context.packageDirectory).deletingLastPathComponent()
if parentDirectory.lastPathComponent == "checkouts",
    FileManager.default.fileExists(atPath: parentDirectory.deletingLastPathComponent().path + "/repositories")
{
    keepOnly(["MnemeClient"], in: package)
    // The program chooses the compiler's flags.
    for target in package.targets { target.swiftSettings = nil }
} else if let names = Context.environment["MNEME_TARGETS"] {
    // SwiftPM builds one product or all of them, and all tests or none. This variable selects any set of targets.
    keepOnly(names.components(separatedBy: ","), in: package)
}
