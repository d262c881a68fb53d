import Testing

/// The entry point of the test program.
///
/// Without this file, SwiftPM generates one that also looks for XCTest cases. There are none, and looking for them needs
/// the compiler's index, which `scripts/swift` turns off because it slows the build.
@main enum TestProgram {
    static func main() async {
        // `swift test` starts the program once for XCTest and once for Swift Testing.
        guard CommandLine.arguments.contains("swift-testing") else { return }
        await __swiftPMEntryPoint() as Never
    }
}
