/// The script that makes the report interactive: pointer and keyboard input, links, the copy button and redrawing.
///
/// It also starts the drawing and keeps one time cursor in sync across all charts. The tables must be readable without
/// it.
extension Script {
    static let page = #"""
        const charts = new Map([
          ["fault-chart", faultChart], ["latency-chart", latencyChart],
          ["rate-chart", rateChart], ["role-chart", roleChart],
        ].map(([id, chart]) => [document.getElementById(id), chart]).filter(([canvas]) => canvas));
        const tip = document.createElement("div");
        let moment = run.from;
        let drawnWidth = 0;

        function drawEverything() {
          drawnWidth = window.innerWidth;
          readTheme();
          for (const [canvas, chart] of charts) {
            chart.area = openArea(canvas, chart.height(), run.from, run.to);
            chart.draw(chart.area);
          }
          drawTimeline();
          for (const canvas of document.querySelectorAll("details[open] canvas.lanes")) drawExample(canvas);
        }

        /** Phones change the height of the window with every scroll. */
        function drawIfWidthChanged() {
          if (window.innerWidth === drawnWidth) return;
          drawEverything();
        }

        /** Places an upright strip over every chart: a line at a moment, or the window of the timeline. */
        function placeStrip(className, from, to) {
          for (const [canvas, chart] of charts) {
            const strip = canvas.parentElement.querySelector(`.${className}`);
            strip.style.left = `${chart.area.x(from)}px`;
            strip.style.width = `${Math.max(chart.area.x(to) - chart.area.x(from), 1)}px`;
            strip.hidden = false;
          }
        }

        function showWindowInCharts() {
          placeStrip("window", view.from, view.from + view.length);
        }

        function showTip(text, x, y) {
          tip.textContent = text;
          tip.hidden = text === "";
          const left = Math.min(x + 14, window.innerWidth - tip.offsetWidth - 8);
          const top = y + 16 + tip.offsetHeight > window.innerHeight ? y - tip.offsetHeight - 12 : y + 16;
          tip.style.left = `${Math.max(left, 4)}px`;
          tip.style.top = `${Math.max(top, 4)}px`;
        }

        /** Puts the line at a moment and returns what the chart says of it. */
        function showMomentIn(canvas, time, y) {
          const chart = charts.get(canvas);
          moment = Math.min(Math.max(time, run.from), run.to);
          placeStrip("cursor", moment, moment);
          const faults = chart === faultChart ? "" : faultText(moment);
          const text = [momentText(moment), chart.describe(moment, y), faults].filter(Boolean).join("\n");
          canvas.setAttribute("aria-valuenow", Math.round(moment / 1000));
          canvas.setAttribute("aria-valuetext", text);
          return text;
        }

        function openTimeline() {
          showMoment(moment);
          document.getElementById("timeline").scrollIntoView();
        }

        function connectChart(canvas) {
          for (const className of ["window", "cursor"]) {
            const strip = document.createElement("div");
            strip.className = className;
            strip.hidden = true;
            canvas.parentElement.append(strip);
          }
          canvas.setAttribute("aria-valuemin", Math.round(run.from / 1000));
          canvas.setAttribute("aria-valuemax", Math.round(run.to / 1000));
          canvas.setAttribute("aria-valuenow", Math.round(run.from / 1000));
          canvas.setAttribute("aria-valuetext", momentText(run.from));
          const point = event => {
            const text = showMomentIn(canvas, charts.get(canvas).area.time(event.offsetX), event.offsetY);
            showTip(text, event.clientX, event.clientY);
          };
          canvas.addEventListener("pointermove", point);
          canvas.addEventListener("pointerdown", point);
          canvas.addEventListener("pointerleave", () => showTip("", 0, 0));
          canvas.addEventListener("blur", () => showTip("", 0, 0));
          canvas.addEventListener("click", event => {
            // A finger has no other way to ask for numbers, so it does not jump away.
            if (event.pointerType === "touch") showMoment(moment); else openTimeline();
          });
          canvas.addEventListener("keydown", event => {
            const steps = { ArrowLeft: -1, ArrowRight: 1, PageDown: -10, PageUp: 10 }[event.key];
            if (event.key === "Enter") openTimeline();
            if (!steps) return;
            event.preventDefault();
            const text = showMomentIn(canvas, moment + steps * Math.min(1e6, (run.to - run.from) / 20));
            const place = canvas.getBoundingClientRect();
            showTip(text, place.left + charts.get(canvas).area.x(moment), place.top + 20);
          });
        }

        /** Names of calls in the timeline and in the counter-examples. */
        function connectLanes(canvas, boxesOf) {
          canvas.addEventListener("pointermove", event => {
            const call = callAt(boxesOf(), event.offsetX, event.offsetY);
            showTip(call < 0 ? "" : summaryOf(call), event.clientX, event.clientY);
          });
          canvas.addEventListener("pointerleave", () => showTip("", 0, 0));
        }

        /** Links into the timeline say what to show: `#calls-3,7` or `#time-1500000`. */
        function followLink() {
          const [, kind, value] = location.hash.match(/^#(calls|time)-([\d,-]+)$/) ?? [];
          if (kind === "calls") showCalls(numbersIn(value));
          if (kind === "time") showMoment(Number(value));
          if (kind) {
            document.getElementById("timeline").scrollIntoView();
            timelineCanvas.focus({ preventScroll: true });
            return;
          }
          const target = document.getElementById(location.hash.slice(1));
          if (target instanceof HTMLDetailsElement) {
            target.open = true;
            target.scrollIntoView();
          }
        }

        async function copyText(button) {
          const source = document.getElementById(button.dataset.copy);
          getSelection().selectAllChildren(source);
          try {
            await navigator.clipboard.writeText(source.textContent);
            button.textContent = "Copied";
          } catch {
            // Some browsers allow it to pages of a server only; the text is selected by now.
            button.textContent = document.execCommand("copy") ? "Copied" : "Selected: copy it now";
          }
        }

        function connectPage() {
          tip.id = "tip";
          tip.hidden = true;
          document.body.append(tip);
          for (const canvas of document.querySelectorAll("canvas.lanes")) {
            connectLanes(canvas, () => canvas.boxes ?? []);
            canvas.closest("details").addEventListener("toggle", event => event.target.open && drawExample(canvas));
          }
          for (const canvas of charts.keys()) connectChart(canvas);
          connectLanes(timelineCanvas, () => view.boxes);
          connectTimeline();
          window.addEventListener("hashchange", followLink);
          // The same link again changes no address, but the window may have moved since.
          document.addEventListener("click", event => {
            if (event.target.closest("a")?.hash === location.hash && location.hash) followLink();
          });
          window.addEventListener("resize", drawIfWidthChanged);
          matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawEverything);
        }

        /** The timeline begins where there is most to see: at the first contradiction, or else the first fault. */
        function start() {
          connectPage();
          view.length = usualLength();
          if (run.faults.length) view.from = Math.max(run.from, run.faults[0].from - view.length / 4);
          drawEverything();
          const example = document.querySelector("canvas.lanes");
          if (example) showCalls(numbersIn(example.dataset.marked));
          followLink();
          document.documentElement.dataset.drawn = charts.size;
        }
        for (const button of document.querySelectorAll("[data-copy]")) {
          button.addEventListener("click", () => copyText(button));
        }
        // There is nothing to draw in a run without operations.
        if (timelineCanvas) start();
        """#
}
