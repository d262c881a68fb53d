// The section of the graph: the links around one memory as they stood at a time, above the spans of all of them.
import { badge, card, empty, fill, h, heading, loader, memoryLink, place, svg, table } from './dom.js';
import { finder } from './finder.js';
import { counted, day, moment, relation, shortened, shown } from './format.js';
import { memoriesMax, neighbourhood } from './neighbourhood.js';
import { zoomable } from './zoom.js';

const wideBox = { width: 184, height: 58, gapX: 56, gapY: 12, margin: 8 };
const narrowBox = { width: 224, height: 58, gapX: 72, gapY: 8, margin: 4 };
/** Below this width, columns side by side would be too small to read. */
const widePixelsMin = 700;
const relations = ['related_to', 'supersedes', 'contradicts', 'derived_from'];
const spansShownMax = 200;

const kind = (span) => (relations.includes(span.relation) ? span.relation : relations[0]);
const stateAt = (span, time) => (time < span.from ? 'not yet' : time < span.until ? 'valid' : 'ended');

/** Gives each node its corner `x`, `y`, and returns the size of the picture. A narrow one has a single column. */
function arrange(nodes, box) {
  const sides = [...new Set(nodes.map((node) => node.column))].sort((a, b) => a - b)
    .map((column) => nodes.filter((node) => node.column === column));
  const columns = box === narrowBox ? [sides.flat()] : sides;
  const [stepX, stepY] = [box.width + box.gapX, box.height + box.gapY];
  const rows = Math.max(...columns.map((column) => column.length));
  columns.forEach((column, across) => column.forEach((node, down) => {
    node.x = box.margin + across * stepX;
    node.y = box.margin + (down + (rows - column.length) / 2) * stepY;
  }));
  return { width: columns.length * stepX, height: rows * stepY - box.gapY + 2 * box.margin };
}

/** Between columns a curve joins the sides that face each other. Within one it bows out, the further the longer it is. */
function curve(span, box) {
  const { source, target } = span;
  // Links of several relations between two memories must not hide each other.
  const middle = box.height / 2 + (relations.indexOf(kind(span)) - 1.5) * 7;
  const [startX, endX] = [source.x + (source.x <= target.x ? box.width : 0), target.x + (source.x < target.x ? 0 : box.width)];
  const [startY, endY] = [source.y + middle, target.y + middle];
  const bow = box.gapX * (1.2 - 0.9 / (1 + Math.abs(endY - startY) / 300));
  const bendX = source.x === target.x ? startX + bow : (startX + endX) / 2;
  return `M${startX} ${startY}C${bendX} ${startY} ${bendX} ${endY} ${endX} ${endY}`;
}

/** The label is HTML, which wraps a long title and ends it with an ellipsis. */
function nodeBox({ memory, x, y, column }, { width, height }) {
  const { label } = shown(memory);
  return svg('a', { href: place('graph', { id: memory.id }), class: column ? 'box' : 'box first' },
    svg('title', {}, label), svg('rect', { x, y, width, height, rx: 9 }),
    svg('foreignObject', { x, y, width, height },
      h('div', {}, h('p.name', { dir: 'auto' }, label), h('p.small', {}, memory.namespace))));
}

/** Returns the `frame` with the picture, its `controls`, and `showAt(time)`. */
function picture(nodes, spans) {
  const box = window.innerWidth < widePixelsMin ? narrowBox : wideBox;
  const { width, height } = arrange(nodes, box);
  const arrowheads = relations.map((name) => svg('marker', {
    id: name, class: name, viewBox: '0 0 10 10', refX: 10, refY: 5, markerWidth: 5.5, markerHeight: 5.5, orient: 'auto',
  }, svg('path', { d: 'M0 0L10 5L0 10z' })));
  const lines = spans.map((span) => svg('path', { d: curve(span, box), class: `link ${kind(span)}`, 'marker-end': `url(#${kind(span)})` },
    svg('title', {}, relation(span.relation))));
  const boxes = nodes.map((node) => nodeBox(node, box));
  const element = svg('svg', {
    viewBox: `0 0 ${width} ${height}`, role: 'group', 'aria-label': 'Linked memories',
  }, svg('defs', {}, arrowheads), lines, boxes);
  const showAt = (time) => {
    spans.forEach((span, index) => { lines[index].dataset.state = stateAt(span, time); });
    nodes.forEach((node, index) => boxes[index].classList.toggle('later', Date.parse(node.memory.created_at) > time));
  };
  return { ...zoomable(element, { width, height }), showAt };
}

/** Says all that the picture does, as a table with a bar for each span. Returns it, and `showAt(time)`. */
function spanTable(spans, start, end) {
  const share = (time) => `${((Math.min(time, end) - start) / (end - start)) * 100}%`;
  const [states, needles] = [spans.map(() => h('span')), spans.map(() => h('span.needle'))];
  const title = ({ memory }) => memoryLink(memory.id, shortened(shown(memory).label, 60));
  const rows = spans.map((span, index) => {
    const words = `from ${moment(span.from)}${span.until === Infinity ? '' : ` until ${moment(span.until)}`}`;
    return [
      [title(span.source), ' ', h('span.note', {}, relation(span.relation)), ' ', title(span.target)],
      h('span.track', { role: 'img', 'aria-label': words, title: words },
        h(`span.span.${kind(span)}`, { style: { left: share(span.from), right: `calc(100% - ${share(span.until)})` } }),
        needles[index]),
      states[index],
    ];
  });
  const showAt = (time) => spans.forEach((span, index) => {
    const state = stateAt(span, time);
    fill(states[index], badge(state, state === 'valid' ? 'good' : 'plain'));
    needles[index].style.left = share(time);
  });
  const scale = h('span.scale', {}, h('span', {}, day(start)), h('span', {}, day(end)));
  return { element: h('div.spans', {}, table('Spans of links', ['Link', scale, 'Then'], rows)), showAt };
}

function timeLine({ nodes, spans, isCut }) {
  const times = spans.flatMap((span) => [span.from, span.until]).filter(Number.isFinite);
  const end = Math.max(Date.now(), ...times);
  const earliest = Math.min(...times);
  const start = earliest - Math.max(1000, (end - earliest) / 25);
  const parts = [picture(nodes, spans), spanTable(spans.slice(0, spansShownMax), start, end)];
  const [said, steps] = [h('span.strong'), 200];
  const timeAt = (step) => start + ((end - start) * step) / steps;
  const showAt = (time) => {
    const valid = spans.filter((span) => stateAt(span, time) === 'valid').length;
    slider.ariaValueText = said.textContent = `${moment(time)} · ${counted(valid, 'valid link')}`;
    for (const part of parts) part.showAt(time);
  };
  const slider = h('input', {
    type: 'range', max: steps, value: steps, 'aria-label': 'Time',
    oninput: () => showAt(slider.valueAsNumber === steps ? end : timeAt(slider.valueAsNumber)),
  });
  showAt(end);
  const legend = [...relations.map((name) => h(`span.part.${name}`, {}, relation(name))), h('span', {}, 'dashed: ended')];
  return h('div.stack', {},
    isCut && h('p.notice.warn', {}, `These are the nearest ${memoriesMax} memories. Choose one to go on from there.`),
    h('section.card', {},
      h('div.heading', {}, h('h2', {}, 'Around ', memoryLink(nodes[0].memory.id, shown(nodes[0].memory).label)), parts[0].controls),
      parts[0].frame, h('div.heading', {}, said, h('span.meta', {}, legend)), slider),
    card('When each link was valid', parts[1].element,
      spans.length > spansShownMax && h('p.note', {}, `These are the first ${spansShownMax} of ${spans.length}.`)));
}

export function graphView(parameters, signal) {
  if (!parameters.id) {
    const list = finder(parameters, signal, { href: (memory) => place('graph', { id: memory.id }) });
    list.input.dataset.first = '';
    return h('div.page.slim', {}, heading('Graph', 'Choose a memory to see its links over time.'),
      h('div.card.picker', {}, list.element));
  }
  const content = h('div');
  loader(content, signal, async (asking) => {
    const found = await neighbourhood(parameters.id, asking);
    const { memory } = found.nodes[0];
    return found.spans.length ? timeLine(found)
      : h('div.card', {}, empty('No links', memoryLink(memory.id, shown(memory).label), ' is not linked to another memory.'));
  })();
  return h('div.page', {}, heading('Graph', 'Links up to two steps away. Move the slider to see how they stood earlier.',
    h('a', { href: place('graph') }, 'Choose another memory')), content);
}
