/// The JavaScript that is embedded in the pages, assembled from its parts.
///
/// It contains no data and is the same for every run.
enum Script {
    static let report = [values, plot, charts, lanes, timeline, page].joined(separator: "\n")

    /// The error handler. It runs before the other scripts, so that it also reports their syntax errors.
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
