/// The script that loads the run's embedded data and formats its values.
///
/// Text from the run must never be inserted into the page as HTML.
extension Script {
    static let values = #"""
        "use strict";
        const run = JSON.parse(document.getElementById("run-data").textContent);
        const calls = run.calls;
        const callCount = calls.start.length;
        const outcomeWords = ["ok", "failed", "unknown"];
        const [ok, failed, unknown] = [0, 1, 2];

        /** When the end of a call was noted; the end of the run if it never was. */
        function endOf(call) {
          const duration = calls.duration[call];
          return duration < 0 ? run.to : calls.start[call] + duration;
        }

        /** A text of a call; empty where it has none. */
        function textOf(column, call) {
          const place = calls[column][call];
          return place < 0 ? "" : run.texts[place];
        }

        function durationText(microseconds) {
          if (microseconds < 1000) return `${Math.round(microseconds)} µs`;
          if (microseconds < 1e6) return `${Number((microseconds / 1000).toPrecision(3))} ms`;
          return `${Number((microseconds / 1e6).toPrecision(3))} s`;
        }

        function momentText(microseconds) {
          return `${(microseconds / 1e6).toFixed(3)} s`;
        }

        function countText(count) {
          return count.toLocaleString("en");
        }

        /** The first place in an ascending list of calls' beginnings that is not before this time. */
        function firstCallFrom(time) {
          let [low, high] = [0, callCount];
          while (low < high) {
            const middle = (low + high) >> 1;
            if (calls.start[middle] < time) low = middle + 1; else high = middle;
          }
          return low;
        }

        /** Faults at this moment, as a line of text; empty for none. */
        function faultText(time) {
          const texts = run.faults
            .filter(fault => fault.from <= time && time <= fault.to)
            .map(fault => `${run.kinds[fault.kind]} ${fault.nodes.join(", ")}`.trim());
          return texts.length ? `Fault: ${texts.join("; ")}` : "";
        }

        /** What is known of a call, as pairs of name and text. */
        function detailsOf(call) {
          const duration = calls.duration[call];
          const details = [
            ["Operation", `${run.functions[calls.function[call]]} ${textOf("key", call)}`.trim()],
            ["Asked", textOf("input", call)],
            ["Ended", outcomeWords[calls.outcome[call]]],
            ["Answer", textOf("output", call)],
            ["Error", textOf("error", call)],
            ["Began", momentText(calls.start[call])],
            ["Took", duration < 0 ? "no end was noted" : durationText(duration)],
            ["Process", String(calls.process[call])],
            ["Node", textOf("node", call)],
            ["Log index", calls.index[call] < 0 ? "" : String(calls.index[call])],
          ];
          return details.filter(([, text]) => text !== "");
        }

        function summaryOf(call) {
          return detailsOf(call).map(([name, text]) => `${name}: ${text}`).join("\n");
        }
        """#
}
