/// The script of the index page. It filters the rows, and plots a figure of the remaining runs as a line whose marks
/// link to the reports.
///
/// All rows are shown until the user types a filter. The line has a gap at a run that lacks the figure.
extension Script {
    static let index = #"""
        "use strict";
        const filterInput = document.getElementById("filter");
        const runRows = [...document.querySelectorAll(".runs tbody tr")];

        /** What a row says, in lower case. */
        function wordsOf(row) {
          return row.textContent.replace(/\s+/g, " ").toLowerCase();
        }

        function applyFilter() {
          const words = filterInput.value.toLowerCase().split(/\s+/).filter(Boolean);
          for (const row of runRows) row.hidden = !words.every(word => wordsOf(row).includes(word));
          const shown = runRows.filter(row => !row.hidden);
          document.getElementById("filter-count").textContent =
            words.length ? `${shown.length} of ${runRows.length} runs` : "";
          drawTrends(shown);
        }

        function shape(name, attributes, ...children) {
          const element = document.createElementNS("http://www.w3.org/2000/svg", name);
          for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
          element.append(...children);
          return element;
        }

        /** A circle, a square or a cross, so that the verdict shows without its colour. */
        function markOf(result, x, y) {
          const paths = {
            valid: `M${x - 4} ${y}a4 4 0 1 0 8 0a4 4 0 1 0 -8 0`,
            unknown: `M${x - 4} ${y - 4}h8v8h-8z`,
            invalid: `M${x - 6} ${y - 4}l2 -2l4 4l4 -4l2 2l-4 4l4 4l-2 2l-4 -4l-4 4l-2 -2l4 -4z`,
          };
          return shape("path", { d: paths[result], class: result, style: "stroke: none" });
        }

        function drawAxis(svg, highest, unit, width, y) {
          for (const value of [0, highest / 2, highest]) {
            const text = `${Number(value.toPrecision(3))} ${unit}`;
            svg.append(
              shape("line", { x1: 62, x2: width, y1: y(value), y2: y(value) }),
              shape("text", { x: 56, y: y(value) + 4, "text-anchor": "end" }, text));
          }
        }

        /** `rows` are the latest first, the line goes from the earliest to the latest. */
        function drawTrend(place, rows) {
          const name = place.dataset.trend;
          const values = rows.toReversed().map(row => row.dataset[name] === "" ? null : Number(row.dataset[name]));
          const known = values.filter(value => value !== null);
          if (known.length === 0) {
            place.replaceChildren("No run has this figure.");
            return;
          }
          const width = Math.max(place.clientWidth, 200);
          const largest = Math.max(...known) || 1;
          // A round number ends the scale.
          const power = 10 ** Math.floor(Math.log10(largest));
          const highest = Math.ceil(largest / power) * power;
          const x = run => 74 + (values.length > 1 ? run / (values.length - 1) : 0.5) * (width - 86);
          const y = value => 156 - value / highest * 142;
          const svg = shape("svg", { viewBox: `0 0 ${width} 170` });
          drawAxis(svg, highest, place.dataset.unit, width, y);
          const line = values.map((value, run) => {
            if (value === null) return "";
            return `${run === 0 || values[run - 1] === null ? "M" : "L"}${x(run)} ${y(value)}`;
          });
          svg.append(shape("path", { d: line.join("") }));
          values.forEach((value, run) => {
            if (value === null) return;
            const row = rows[rows.length - 1 - run];
            const figure = `${Number(value.toPrecision(3))} ${place.dataset.unit}`;
            const text = `${figure}: ${row.textContent.replace(/\s+/g, " ")}`;
            const link = shape("a", { href: row.querySelector("a").getAttribute("href"), "aria-label": text });
            link.append(shape("title", {}, text), markOf(row.dataset.result, x(run), y(value)));
            svg.append(link);
          });
          place.replaceChildren(svg);
        }

        function drawTrends(rows) {
          for (const place of document.querySelectorAll("[data-trend]")) drawTrend(place, rows);
        }

        filterInput.addEventListener("input", applyFilter);
        window.addEventListener("resize", applyFilter);
        applyFilter();
        document.documentElement.dataset.drawn = runRows.length;
        """#
}
