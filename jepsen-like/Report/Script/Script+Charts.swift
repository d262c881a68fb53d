/// The script that draws the charts of the whole run: faults, latencies, rates and leaders.
///
/// Input events are handled in `Script.page`.
extension Script {
    static let charts = #"""
        const seconds = run.seconds;
        const secondCount = seconds.p50.length;

        function secondAt(time) {
          return Math.min(Math.max(Math.floor(time / 1e6) - seconds.first, 0), secondCount - 1);
        }

        const faultChart = {
          rowHeight: 20,
          height() { return run.kinds.length * this.rowHeight + 28; },
          draw(area) {
            drawTimeAxis(area);
            run.kinds.forEach((kind, row) => drawRowName(area, kind, area.top + (row + 0.5) * this.rowHeight));
            for (const fault of run.faults) {
              const edges = faultEdges(area, fault);
              if (!edges) continue;
              area.pen.fillStyle = theme.faults[fault.kind];
              const top = area.top + fault.kind * this.rowHeight;
              area.pen.fillRect(edges[0], top + 3, edges[1] - edges[0], this.rowHeight - 6);
              area.pen.fillStyle = theme.paper;
              drawBoxText(area.pen, fault.nodes.join(" "), edges[0], edges[1], top + this.rowHeight / 2 + 0.5);
            }
          },
          describe(time) { return faultText(time) || "No fault"; },
        };

        const latencyChart = {
          height() { return window.innerWidth < 600 ? 240 : 320; },
          /** Durations differ by factors, so the scale is one of factors too. */
          scale(area) {
            let [low, high] = [Infinity, 1000];
            for (let call = 0; call < callCount; call++) {
              const duration = Math.max(endOf(call) - calls.start[call], 1);
              low = Math.min(low, duration);
              high = Math.max(high, duration);
            }
            const bottom = Math.floor(Math.log10(Math.min(low, high / 10)));
            const top = Math.max(Math.log10(high) + 0.1, bottom + 1);
            area.y = duration => {
              const part = (Math.log10(Math.max(duration, 1)) - bottom) / (top - bottom);
              return area.bottom - part * (area.bottom - area.top);
            };
            return [bottom, top];
          },
          draw(area) {
            this.area = area;
            const [bottom, top] = this.scale(area);
            shadeFaults(area);
            drawTimeAxis(area);
            for (let power = bottom; power <= top; power++) {
              area.pen.fillStyle = theme.line;
              area.pen.fillRect(area.left, area.y(10 ** power), area.right - area.left, 1);
              drawRowName(area, durationText(10 ** power), Math.max(area.y(10 ** power), area.top + 6));
            }
            this.drawMarks(area);
            this.drawQuantile(area, seconds.p50, []);
            this.drawQuantile(area, seconds.p99, [7, 4]);
          },
          /**
           * Where it is crowded, one call stands for its neighbours: that keeps the mixture of outcomes visible, and a
           * canvas takes microseconds for each mark. The unknown ones are rare and important: all are there, on top.
           */
          drawMarks(area) {
            const step = 3;
            const taken = new Set();
            const marks = [[], [], []];
            for (let call = 0; call < callCount; call++) {
              const x = area.x(calls.start[call]);
              const y = area.y(endOf(call) - calls.start[call]);
              const place = Math.round(x / step) * 10000 + Math.round(y / step);
              if (calls.outcome[call] !== unknown && taken.has(place)) continue;
              taken.add(place);
              marks[calls.outcome[call]].push([x, y]);
            }
            for (const outcome of [ok, failed, unknown]) {
              area.pen.fillStyle = area.pen.strokeStyle = theme.outcomes[outcome];
              area.pen.globalAlpha = outcome === unknown ? 1 : 0.75;
              for (const [x, y] of marks[outcome]) drawMark(area.pen, outcome, x, y);
            }
            area.pen.globalAlpha = 1;
          },
          /** A line through the middles of the seconds, with gaps where nothing succeeded. */
          drawQuantile(area, values, dashes) {
            const { pen } = area;
            const line = new Path2D();
            values.forEach((value, second) => {
              if (value === null) return;
              const x = area.x(Math.min(Math.max((seconds.first + second + 0.5) * 1e6, run.from), run.to));
              const isAfterGap = second === 0 || values[second - 1] === null;
              if (isAfterGap) line.moveTo(x - 1, area.y(value));
              line.lineTo(x + (isAfterGap ? 1 : 0), area.y(value));
            });
            pen.setLineDash(dashes);
            pen.lineWidth = 4;
            pen.strokeStyle = theme.paper;
            pen.stroke(line);
            pen.lineWidth = 1.6;
            pen.strokeStyle = theme.ink;
            pen.stroke(line);
            pen.setLineDash([]);
          },
          describe(time, y) {
            const near = y === undefined ? -1 : this.callNear(time, y);
            if (near >= 0) return summaryOf(near);
            const second = secondAt(time);
            const quantile = value => value === null ? "nothing succeeded" : durationText(value);
            return `p50 ${quantile(seconds.p50[second])}\np99 ${quantile(seconds.p99[second])}`;
          },
          callNear(time, y) {
            const reach = 7 * (run.to - run.from) / (this.area.right - this.area.left);
            let [nearest, distanceMin] = [-1, 50];
            const end = firstCallFrom(time + reach);
            for (let call = firstCallFrom(time - reach); call < end; call++) {
              const across = this.area.x(calls.start[call]) - this.area.x(time);
              const along = this.area.y(endOf(call) - calls.start[call]) - y;
              const distance = across * across + along * along;
              if (distance < distanceMin) [nearest, distanceMin] = [call, distance];
            }
            return nearest;
          },
        };

        const rateChart = {
          rowHeight: 62,
          height() { return run.functions.length * this.rowHeight + 28; },
          draw(area) {
            shadeFaults(area);
            drawTimeAxis(area);
            run.functions.forEach((name, row) => this.drawRow(area, name, row));
          },
          drawRow(area, name, row) {
            const { pen } = area;
            const bottom = area.top + (row + 1) * this.rowHeight;
            const counts = seconds.counts[row];
            const sums = counts[ok].map((count, second) => count + counts[failed][second] + counts[unknown][second]);
            const highest = sums.reduce((one, other) => Math.max(one, other));
            for (let second = 0; second < secondCount; second++) {
              const left = Math.max(area.x((seconds.first + second) * 1e6), area.left);
              const right = Math.min(area.x((seconds.first + second + 1) * 1e6), area.right);
              const gap = right - left > 4 ? 1 : 0;
              let y = bottom;
              for (const outcome of [ok, failed, unknown]) {
                const height = counts[outcome][second] / highest * (this.rowHeight - 16);
                if (height === 0) continue;
                const colour = theme.outcomes[outcome];
                pen.fillStyle = outcome === ok ? colour : hatch(pen, colour);
                pen.fillRect(left, y - height, right - left - gap, height);
                y -= height;
              }
            }
            pen.fillStyle = theme.quiet;
            pen.fillRect(area.left, bottom, area.right - area.left, 1);
            drawRowName(area, `${countText(highest)}/s`, bottom - this.rowHeight + 16);
            drawRowName(area, name, bottom - 14);
          },
          describe(time) {
            const second = secondAt(time);
            return run.functions.map((name, row) => {
              const parts = [ok, failed, unknown]
                .filter(outcome => outcome === ok || seconds.counts[row][outcome][second] > 0)
                .map(outcome => `${countText(seconds.counts[row][outcome][second])} ${outcomeWords[outcome]}`);
              return `${name}: ${parts.join(", ")}`;
            }).join("\n");
          },
        };

        const roleChart = {
          rowHeight: 26,
          nodes: [...new Set(run.roles.map(span => span.node))]
            .sort((one, other) => one.localeCompare(other, "en", { numeric: true })),
          height() { return this.nodes.length * this.rowHeight + 28; },
          draw(area) {
            drawTimeAxis(area);
            this.nodes.forEach((node, row) => drawRowName(area, node, area.top + row * this.rowHeight + 9));
            for (const span of run.roles) this.drawSpan(area, span);
            for (const fault of run.faults) this.drawFault(area, fault);
          },
          drawSpan(area, span) {
            const { pen } = area;
            const left = Math.max(area.x(span.from), area.left);
            const right = area.x(span.to);
            const top = area.top + this.nodes.indexOf(span.node) * this.rowHeight;
            const isLeader = span.role === "leader";
            const isFormer = span.role === "former leader";
            const colour = isLeader ? theme.leader : isFormer ? hatch(pen, theme.leader) : theme.follower;
            pen.fillStyle = colour;
            pen.fillRect(left, top, Math.max(right - left - 1, 1), 17);
            const isOrdinary = isLeader || span.role === "follower";
            const text = isOrdinary ? String(span.term ?? "") : isFormer ? "" : span.role;
            pen.fillStyle = isLeader ? theme.paper : theme.quiet;
            drawBoxText(pen, text, left, right, top + 9);
          },
          drawFault(area, fault) {
            const edges = faultEdges(area, fault);
            if (!edges) return;
            area.pen.fillStyle = theme.faults[fault.kind];
            this.nodes.forEach((node, row) => {
              if (!fault.nodes.includes(node)) return;
              area.pen.fillRect(edges[0], area.top + row * this.rowHeight + 18, edges[1] - edges[0], 3);
            });
          },
          describe(time) {
            return this.nodes.map(node => {
              const span = run.roles.find(span => span.node === node && span.from <= time && time <= span.to);
              return span ? `${node}: ${span.role}, term ${span.term ?? "unknown"}` : `${node}: nothing known`;
            }).join("\n");
          },
        };
        """#
}
