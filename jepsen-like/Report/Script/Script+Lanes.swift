/// The script that draws calls as boxes, with one row per process.
///
/// The timeline and the counter-examples share it, and each chooses which calls to show.
extension Script {
    static let lanes = #"""
        const laneHeight = 22;

        /** The processes of these calls, ascending. */
        function processesOf(numbers) {
          return [...new Set(numbers.map(call => calls.process[call]))].sort((one, other) => one - other);
        }

        function lanesHeight(numbers) {
          return Math.max(processesOf(numbers).length, 1) * laneHeight + 30;
        }

        /**
         * Draws calls, ascending by beginning.
         * Returns the boxes, so that a pointer can find its call: {call, left, right, top}.
         */
        function drawLanes(area, numbers, marked, selected) {
          const processes = processesOf(numbers);
          const rows = new Map(processes.map((process, row) => [process, row]));
          shadeFaults(area);
          drawTimeAxis(area);
          processes.forEach((process, row) => drawRowName(area, String(process), area.top + (row + 0.5) * laneHeight));
          const boxes = numbers.map(call => {
            const left = Math.max(area.x(calls.start[call]), area.left);
            const right = Math.max(Math.min(area.x(endOf(call)), area.right), left + 2);
            return { call, left, right, top: area.top + rows.get(calls.process[call]) * laneHeight + 2 };
          });
          for (const box of boxes) drawCall(area.pen, box);
          // Frames come last, above the neighbours.
          for (const box of boxes) {
            if (marked.has(box.call)) drawFrame(area.pen, box, theme.mark, 1);
            if (box.call === selected) drawFrame(area.pen, box, theme.ink, 3);
          }
          return boxes;
        }

        function drawCall(pen, { call, left, right, top }) {
          const colour = theme.outcomes[calls.outcome[call]];
          const width = Math.max(right - left - 0.5, 1.5);
          const height = laneHeight - 4;
          if (calls.outcome[call] === ok) {
            pen.fillStyle = colour;
            pen.fillRect(left, top, width, height);
            pen.fillStyle = theme.paper;
          } else {
            pen.fillStyle = theme.paper;
            pen.fillRect(left, top, width, height);
            pen.fillStyle = hatch(pen, colour);
            pen.fillRect(left, top, width, height);
            pen.fillStyle = colour;
            pen.fillRect(left, top, Math.min(3, width), height);
            pen.fillStyle = theme.ink;
          }
          if (width > 30) drawLabel(pen, call, left, right, top + height / 2 + 0.5);
        }

        /** As much of what the call did as there is room for. */
        function drawLabel(pen, call, left, right, y) {
          const name = run.functions[calls.function[call]];
          const key = textOf("key", call);
          const value = textOf(calls.outcome[call] === ok && !textOf("input", call) ? "output" : "input", call);
          const text = [`${name} ${key} ${value}`, `${name} ${value}`, name]
            .map(text => text.replace(/\s+/g, " ").trim())
            .find(text => text.length < 80 && pen.measureText(text).width < right - left - 8);
          if (!text) return;
          if (calls.outcome[call] !== ok) {
            const ink = pen.fillStyle;
            pen.fillStyle = theme.paper;
            pen.fillRect(left + 3, y - 8, pen.measureText(text).width + 4, 15);
            pen.fillStyle = ink;
          }
          drawBoxText(pen, text, left, right, y);
        }

        /** A frame this far around a box, so that one box can have two. */
        function drawFrame(pen, { left, right, top }, colour, distance) {
          pen.strokeStyle = colour;
          pen.lineWidth = 2;
          pen.strokeRect(left - distance, top - distance, right - left + 2 * distance, laneHeight - 4 + 2 * distance);
        }

        /** The call under a point, or -1. Narrow boxes can be hit a little beside them. */
        function callAt(boxes, x, y) {
          let [nearest, distanceMin] = [-1, 5];
          for (const box of boxes) {
            if (y < box.top - 1 || y > box.top + laneHeight - 2) continue;
            const distance = Math.max(box.left - x, x - box.right, 0);
            if (distance < distanceMin) [nearest, distanceMin] = [box.call, distance];
          }
          return nearest;
        }

        /** The numbers in an attribute or a link. */
        function numbersIn(text) {
          return text.split(",").map(Number).filter(call => Number.isInteger(call) && call >= 0 && call < callCount);
        }

        /** From the first beginning to the last end. That of an unknown call is no more than the client's patience. */
        function spanOf(numbers) {
          const ends = numbers.map(call => calls.outcome[call] === unknown ? calls.start[call] : endOf(call));
          return [Math.min(...numbers.map(call => calls.start[call])), Math.max(...ends)];
        }

        /** Faults of one kind as bars at the top of the area, each with its name and nodes if there is room. */
        function drawFaultLane(area, faults) {
          const { pen } = area;
          const middle = area.top + laneHeight / 2;
          drawRowName(area, "fault", middle);
          let labelEnd = 0;
          for (const fault of faults) {
            const edges = faultEdges(area, fault);
            if (!edges) continue;
            pen.fillStyle = theme.faults[fault.kind];
            pen.globalAlpha = 0.4;
            pen.fillRect(edges[0], area.top + 2, edges[1] - edges[0], laneHeight - 4);
            pen.globalAlpha = 1;
            const label = `${run.kinds[fault.kind]} ${fault.nodes.join(", ")}`;
            const width = pen.measureText(label).width;
            const left = Math.min(edges[0] + 4, area.right - width);
            if (left < labelEnd) continue;
            pen.fillStyle = theme.ink;
            pen.textAlign = "left";
            pen.fillText(label, left, middle);
            labelEnd = left + width + 8;
          }
        }

        /** The calls of a counter-example, as wide as those that the judge named. */
        function drawExample(canvas) {
          const numbers = numbersIn(canvas.dataset.calls);
          const named = numbersIn(canvas.dataset.marked);
          const [from, to] = spanOf(named);
          const margin = Math.max((to - from) * 0.15, 500);
          const shown = numbers.filter(call => calls.start[call] <= to + margin && endOf(call) >= from - margin);
          const faults = run.faults.filter(fault => fault.from <= to + margin && fault.to >= from - margin);
          const kinds = [...new Set(faults.map(fault => fault.kind))];
          const area = openArea(canvas, lanesHeight(shown) + kinds.length * laneHeight, from - margin, to + margin);
          for (const kind of kinds) {
            drawFaultLane(area, faults.filter(fault => fault.kind === kind));
            area.top += laneHeight;
          }
          canvas.boxes = drawLanes(area, shown, new Set(named), -1);
        }
        """#
}
