/// The drawing code that all charts share: colours, the time scale, axes and the shading of faults.
extension Script {
    static let plot = #"""
        const theme = {};

        /** Canvases do not follow the style sheet by themselves. */
        function readTheme() {
          const style = getComputedStyle(document.documentElement);
          const read = name => style.getPropertyValue(`--${name}`).trim();
          for (const name of ["ink", "quiet", "line", "paper", "leader", "follower", "mark"]) theme[name] = read(name);
          theme.outcomes = ["ok", "failed", "unknown"].map(read);
          theme.faults = run.kinds.map((_, kind) => read(`fault-${kind % Number(read("fault-colours"))}`));
          theme.hatches = new Map();
        }

        /** Stripes of a colour, so that nothing is told by colour alone. */
        function hatch(pen, colour) {
          if (!theme.hatches.has(colour)) {
            const tile = new OffscreenCanvas(6, 6);
            const tilePen = tile.getContext("2d");
            tilePen.strokeStyle = colour;
            tilePen.lineWidth = 1.8;
            tilePen.beginPath();
            for (const shift of [-6, 0, 6]) {
              tilePen.moveTo(shift - 1, 7);
              tilePen.lineTo(shift + 7, -1);
            }
            tilePen.stroke();
            theme.hatches.set(colour, pen.createPattern(tile, "repeat"));
          }
          return theme.hatches.get(colour);
        }

        /** A dot, a triangle or a cross. */
        function drawMark(pen, outcome, x, y) {
          if (outcome === ok) {
            pen.fillRect(x - 1, y - 1, 2, 2);
            return;
          }
          pen.beginPath();
          if (outcome === failed) {
            pen.moveTo(x, y - 3);
            pen.lineTo(x + 3, y + 2);
            pen.lineTo(x - 3, y + 2);
            pen.fill();
          } else {
            pen.lineWidth = 1.5;
            pen.moveTo(x - 3, y - 3);
            pen.lineTo(x + 3, y + 3);
            pen.moveTo(x + 3, y - 3);
            pen.lineTo(x - 3, y + 3);
            pen.stroke();
          }
        }

        /** An empty drawing area with a scale of time from `from` to `to`. */
        function openArea(canvas, height, from, to) {
          const width = Math.max(canvas.parentElement.clientWidth, 160);
          const ratio = window.devicePixelRatio || 1;
          canvas.width = Math.round(width * ratio);
          canvas.height = Math.round(height * ratio);
          canvas.style.height = `${height}px`;
          const pen = canvas.getContext("2d");
          pen.setTransform(ratio, 0, 0, ratio, 0, 0);
          pen.font = "12px system-ui, sans-serif";
          pen.textBaseline = "middle";
          const [left, right, top, bottom] = [gutterOf(width), width - 8, 6, height - 22];
          const area = { pen, width, height, from, to, left, right, top, bottom };
          area.x = time => left + (time - from) / (to - from) * (right - left);
          area.time = x => from + (x - left) / (right - left) * (to - from);
          return area;
        }

        /** Room for the names of rows, the same in all charts so that their times stand below each other. */
        function gutterOf(width) {
          return width < 600 ? 64 : 84;
        }

        /** The smallest of 1, 2 and 5 times a power of ten that gives at most `count` steps. */
        function stepOf(span, count) {
          const rough = span / count;
          const power = 10 ** Math.floor(Math.log10(rough));
          return power * [1, 2, 5, 10].find(factor => factor * power >= rough * 0.999);
        }

        function drawTimeAxis(area) {
          const { pen } = area;
          const step = Math.max(stepOf(area.to - area.from, (area.right - area.left) / 75), 1);
          const digits = Math.max(0, 6 - Math.floor(Math.log10(step) + 1e-9));
          pen.textAlign = "center";
          for (let time = Math.ceil(area.from / step) * step; time <= area.to; time += step) {
            const x = area.x(time);
            pen.fillStyle = theme.line;
            pen.fillRect(x, area.top, 1, area.bottom - area.top + 4);
            pen.fillStyle = theme.quiet;
            const text = `${(time / 1e6).toFixed(digits)} s`;
            if (x + pen.measureText(text).width / 2 <= area.width) pen.fillText(text, x, area.bottom + 13);
          }
        }

        /** A name or a number left of a row, cut where there is no room. */
        function drawRowName(area, text, y) {
          const { pen } = area;
          let name = text;
          while (name.length > 1 && pen.measureText(name).width > area.left - 8) name = `${name.slice(0, -2)}…`;
          pen.fillStyle = theme.ink;
          pen.textAlign = "right";
          pen.fillText(name, area.left - 6, y);
        }

        /** Where a fault is on the scale; a moment is as wide as a line. */
        function faultEdges(area, fault) {
          const left = Math.max(area.x(fault.from), area.left);
          const right = Math.min(Math.max(area.x(fault.to), left + 2), area.right);
          return right <= left || fault.to < area.from ? null : [left, right];
        }

        function shadeFaults(area) {
          const { pen } = area;
          for (const fault of run.faults) {
            const edges = faultEdges(area, fault);
            if (!edges) continue;
            pen.fillStyle = theme.faults[fault.kind];
            pen.globalAlpha = 0.16;
            pen.fillRect(edges[0], area.top, edges[1] - edges[0], area.bottom - area.top);
            pen.globalAlpha = 0.7;
            pen.fillRect(edges[0], area.top, 1, area.bottom - area.top);
          }
          pen.globalAlpha = 1;
        }

        /** Text inside a box, only if all of it fits. */
        function drawBoxText(pen, text, left, right, y) {
          const room = right - left - 6;
          if (room < 8 || pen.measureText(text).width > room) return;
          pen.textAlign = "left";
          pen.fillText(text, left + 4, y);
        }
        """#
}
