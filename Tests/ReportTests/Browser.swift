import Foundation
import Testing

@testable import Report

/// Opens pages in a real headless browser and returns the resulting documents.
///
/// The browser runs under a deadline and must leave no process or file behind.
enum Browser {
    static let reason: Comment = "needs Chromium or Chrome on the search path"
    static let executable: String? = {
        let names = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"]
        let directories = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
        let paths = directories.flatMap { directory in names.map { "\(directory)/\($0)" } }
        return paths.first { FileManager.default.isExecutableFile(atPath: $0) }
    }()

    struct DeadlineExceeded: Error {}
    struct NoDocument: Error {}

    struct Page: Sendable {
        let html: String
        /// A fragment, such as `#timeline`, to navigate to after the page has loaded.
        var link = ""
    }

    /// Renders all pages in one browser launch, because launching takes longer than rendering.
    /// - Returns: each page's document as HTML, after its scripts have run.
    static func documents(of pages: [Page], deadline: Duration = .seconds(180)) async throws -> [String] {
        let directory = FileManager.default.temporaryDirectory.appending(path: "report-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        do {
            let document = try await open(frames(pages), in: directory, deadline: deadline)
            try FileManager.default.removeItem(at: directory)
            guard let start = document.firstRange(of: "<pre>")?.upperBound,
                let end = document[start...].firstRange(of: "</pre>")?.lowerBound
            else { throw NoDocument() }
            return try JSONDecoder().decode(
                [String].self, from: Data(base64Encoded: String(document[start..<end])) ?? Data())
        } catch {
            // The original error is more informative than a cleanup failure.
            try? FileManager.default.removeItem(at: directory)
            throw error
        }
    }

    /// Builds one page that embeds the others in frames and collects their resulting documents.
    private static func frames(_ pages: [Page]) -> String {
        let frames = pages.map { page -> Markup in
            "<iframe width=\"1200\" height=\"900\" data-link=\"\(page.link)\" srcdoc=\"\(page.html)\"></iframe>"
        }
        let script = #"""
            window.addEventListener("load", () => {
              const documents = [...document.querySelectorAll("iframe")].map(frame => {
                if (frame.dataset.link) {
                  frame.contentWindow.location.hash = frame.dataset.link;
                  // The browser's own event would come after the documents were taken.
                  frame.contentWindow.dispatchEvent(new HashChangeEvent("hashchange"));
                }
                return frame.contentDocument.documentElement.outerHTML;
              });
              const bytes = new TextEncoder().encode(JSON.stringify(documents));
              const text = Array.from(bytes, byte => String.fromCharCode(byte)).join("");
              document.documentElement.innerHTML = `<pre>${btoa(text)}</pre>`;
            });
            """#
        let page: Markup = "<!DOCTYPE html><meta charset=\"utf-8\"><script>\(Markup(trusted: script))</script>\(frames)"
        return page.html
    }

    private static func open(_ page: String, in directory: URL, deadline: Duration) async throws -> String {
        let file = directory.appending(path: "page.html")
        let output = directory.appending(path: "document.html")
        try Data(page.utf8).write(to: file)
        try Data().write(to: output)
        let process = Process()
        process.executableURL = URL(fileURLWithPath: try #require(executable))
        // Use a separate profile, so that the page is not handed to a browser that is already running. The sandbox is
        // unnecessary for a page that the test generated, and unavailable to root.
        process.arguments = [
            "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--window-size=1300,900",
            "--user-data-dir=\(directory.appending(path: "profile").path)", "--dump-dom", file.absoluteString,
        ]
        // Write to a file, because a full pipe would block the browser.
        process.standardOutput = try FileHandle(forWritingTo: output)
        process.standardError = FileHandle.nullDevice
        try await run(process, deadline: deadline)
        return String(decoding: try Data(contentsOf: output), as: UTF8.self)
    }

    private static func run(_ process: Process, deadline: Duration) async throws {
        let (exits, exit) = AsyncStream<Void>.makeStream()
        process.terminationHandler = { _ in exit.finish() }
        try process.run()
        let identifier = process.processIdentifier
        let watchdog = Task {
            try await Task.sleep(for: deadline)
            kill(identifier, SIGKILL)
            throw DeadlineExceeded()
        }
        for await _ in exits {}
        watchdog.cancel()
        if case .failure(let error) = await watchdog.result, error is DeadlineExceeded { throw error }
    }
}
