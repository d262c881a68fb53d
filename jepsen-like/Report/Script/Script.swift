/// The programs inside the pages, put together from their parts.
///
/// They contain no data and are the same for every run.
enum Script {
    static let report = [values, plot, charts, lanes, timeline, page].joined(separator: "\n")

    /// Runs before everything else, so that it also hears of a script that cannot be read.
    static let errors = #"""
        "use strict";
        /** Shows what went wrong: a page with a hole must not look complete. */
        function reportError(message) {
          const place = document.getElementById("script-error");
          place.hidden = false;
          place.textContent += `A part of this page could not be drawn: ${message}\n`;
          document.documentElement.dataset.errors = place.textContent;
        }
        window.addEventListener("error", event => reportError(event.message));
        window.addEventListener("unhandledrejection", event => reportError(String(event.reason)));
        """#
}
