/// The script of the timeline, a window on the run that can be panned, zoomed and moved to a finding.
///
/// If the window has more calls than a browser can draw at once, the timeline says so.
extension Script {
    static let timeline = #"""
        const callsShownMax = 10000;
        const windowLengthMin = 1000;
        const view = { from: run.from, length: 0, marked: new Set(), selected: -1, boxes: [] };
        const timelineCanvas = document.getElementById("timeline-chart");
        const positionSlider = document.getElementById("window-position");

        /** The length that shows some hundred operations, so that boxes have room. */
        function usualLength() {
          return Math.max((run.to - run.from) * Math.min(150 / Math.max(callCount, 1), 1), windowLengthMin);
        }

        function setWindow(from, length) {
          view.length = Math.min(Math.max(length, windowLengthMin), run.to - run.from);
          view.from = Math.min(Math.max(from, run.from), run.to - view.length);
          drawTimeline();
        }

        /** Calls that the window touches. Long ones may have begun far before it. */
        function callsInWindow() {
          const to = view.from + view.length;
          const found = [];
          for (let call = 0; call < callCount && calls.start[call] <= to; call++) {
            if (endOf(call) >= view.from) found.push(call);
          }
          return found;
        }

        function drawTimeline() {
          const found = callsInWindow();
          const shown = found.slice(0, callsShownMax);
          const to = view.from + view.length;
          const area = openArea(timelineCanvas, lanesHeight(shown), view.from, to);
          view.boxes = drawLanes(area, shown, view.marked, view.selected);
          const left = run.to - run.from - view.length;
          positionSlider.value = left > 0 ? (view.from - run.from) / left * 1000 : 0;
          const range = `${momentText(view.from)} to ${momentText(to)}`;
          positionSlider.setAttribute("aria-valuetext", range);
          const more = found.length > shown.length ? `, of which the first ${countText(callsShownMax)} are shown` : "";
          const thinned = run.interval > 1 ? ` (one of ${run.interval} is in this page)` : "";
          document.getElementById("window-text").textContent =
            `${range}: ${countText(found.length)} operations${more}${thinned}`;
          showWindowInCharts();
        }

        /** Selects a call, shows what is known of it, and brings it into the window. */
        function selectCall(call) {
          view.selected = call;
          const start = calls.start[call];
          const isInside = start >= view.from && start <= view.from + view.length;
          if (isInside) drawTimeline(); else setWindow(start - view.length / 3, view.length);
          const list = document.createElement("dl");
          for (const [name, text] of detailsOf(call)) {
            const pair = document.createElement("div");
            pair.append(document.createElement("dt"), document.createElement("dd"));
            pair.firstChild.textContent = name;
            pair.lastChild.textContent = text;
            list.append(pair);
          }
          document.getElementById("call-details").replaceChildren(list);
        }

        /** The next call of the same process in this direction, or -1. */
        function neighbourInTime(call, direction) {
          for (let next = call + direction; next >= 0 && next < callCount; next += direction) {
            if (calls.process[next] === calls.process[call]) return next;
          }
          return -1;
        }

        /** The call of the next process in this direction that began nearest to this one, or -1. */
        function neighbourInRows(call, direction) {
          const shown = view.boxes.map(box => box.call);
          const processes = processesOf(shown);
          const process = processes[processes.indexOf(calls.process[call]) + direction];
          const distance = other => Math.abs(calls.start[other] - calls.start[call]);
          return shown
            .filter(other => calls.process[other] === process)
            .reduce((best, other) => best < 0 || distance(other) < distance(best) ? other : best, -1);
        }

        function moveSelection(key) {
          if (view.selected < 0) return view.boxes.length ? view.boxes[0].call : -1;
          switch (key) {
            case "ArrowLeft": return neighbourInTime(view.selected, -1);
            case "ArrowRight": return neighbourInTime(view.selected, 1);
            case "ArrowUp": return neighbourInRows(view.selected, -1);
            default: return neighbourInRows(view.selected, 1);
          }
        }

        /** Marks the calls of a finding and shows them all, with a little around them. */
        function showCalls(numbers) {
          if (numbers.length === 0) return;
          view.marked = new Set(numbers);
          const [from, to] = spanOf(numbers);
          const margin = Math.max((to - from) * 0.2, windowLengthMin);
          setWindow(from - margin, to - from + 2 * margin);
          selectCall(numbers[0]);
        }

        function showMoment(time) {
          setWindow(time - view.length / 2, view.length);
        }

        function connectTimeline() {
          for (const button of document.querySelectorAll("[data-move]")) {
            button.addEventListener("click", () => {
              setWindow(view.from + view.length * button.dataset.move, view.length);
            });
          }
          for (const button of document.querySelectorAll("[data-zoom]")) {
            button.addEventListener("click", () => {
              const length = view.length * button.dataset.zoom;
              setWindow(view.from + (view.length - length) / 2, length);
            });
          }
          positionSlider.addEventListener("input", () => {
            setWindow(run.from + (run.to - run.from - view.length) * positionSlider.value / 1000, view.length);
          });
          timelineCanvas.addEventListener("click", event => {
            const call = callAt(view.boxes, event.offsetX, event.offsetY);
            if (call >= 0) selectCall(call);
          });
          timelineCanvas.addEventListener("keydown", event => {
            if (!["ArrowLeft", "ArrowRight", "ArrowUp", "ArrowDown"].includes(event.key)) return;
            event.preventDefault();
            const call = moveSelection(event.key);
            if (call >= 0) selectCall(call);
          });
        }
        """#
}
