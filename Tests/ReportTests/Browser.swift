import Foundation
import Testing

@testable import Report

/// A real browser that opens pages without a window and gives back what became of them.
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
        /// Followed after the page is there, such as `#timeline`.
        var link = ""
    }

    /// All pages in one start of the browser, which takes longer than they do.
    /// - Returns: for each page its document as HTML, after its scripts ran.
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
            // The failure of the pages says more than one of the clean-up.
            try? FileManager.default.removeItem(at: directory)
            throw error
        }
    }

    /// One page that has the others inside and collects what became of them.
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
        // A profile of its own, so that it does not hand the page to a browser that is open already. The sandbox is of
        // no use for a page that the test made, and not to be had for root.
        process.arguments = [
            "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--window-size=1300,900",
            "--user-data-dir=\(directory.appending(path: "profile").path)", "--dump-dom", file.absoluteString,
        ]
        // A file, because a full pipe would stop the browser.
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
        let guardian = Task {
            try await Task.sleep(for: deadline)
            kill(identifier, SIGKILL)
            throw DeadlineExceeded()
        }
        for await _ in exits {}
        guardian.cancel()
        if case .failure(let error) = await guardian.result, error is DeadlineExceeded { throw error }
    }
}
