// swift-tools-version: 6.2
import PackageDescription

// In a package of your own, name mneme by its git URL, as docs/guide/swift-client.md shows.
let package = Package(
    name: "remember",
    platforms: [.macOS(.v15)],
    dependencies: [.package(name: "mneme", path: "../..")],
    targets: [.executableTarget(name: "remember", dependencies: [.product(name: "MnemeClient", package: "mneme")])]
)
