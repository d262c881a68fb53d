// @ts-check
// The section of records: a list that can be searched, and beside it the spaces below or the open record.
import { lookUp } from './api.js';
import {
  badge, button, empty, h, heading, loader, pager, place, rememberPlace, segments, select,
} from './dom.js';
import { ago, bytes, counted, expiry } from './format.js';
import { keepCurrent } from './live.js';
import { recordDetail, spaceName, visible } from './record.js';

/**
 * @typedef {import('./record.js').Address} Address
 * @typedef {Address & {size: number, updated_at: string, expires_at: string | null, score?: number}} Row
 * @typedef {{space: string, q: string, by: string, order: string, open: string}} State
 *   The parameters of the address. `space` is a JSON list of labels, and `open` one of labels and a key.
 */

const pageRows = 25;
const modes = [['', 'Words'], ['key', 'Key'], ['filter', 'Filter']];
const hints = new Map([
  ['', 'Search the indexed texts'], ['key', 'The beginning of a key'], ['filter', '{"age": {"$gt": 30}}'],
]);

/**
 * @param {string} json
 * @returns {string[]}
 */
function labels(json) {
  try {
    const list = JSON.parse(json);
    return Array.isArray(list) ? list.map(String) : [];
  } catch {
    return [];
  }
}

/** @param {State} state */
function selection({ space, q, by, order }) {
  const all = { prefix: labels(space), ...(order && { order: 'version', descending: true }) };
  if (by === 'key' && q) return { ...all, key_prefix: q };
  if (!q.trim()) return all;
  if (by !== 'filter') return { prefix: all.prefix, query: q };
  try {
    return { ...all, filter: JSON.parse(q) };
  } catch {
    return null;
  }
}

/** @param {string[]} space */
const spacePlace = (space) => place('records', { space: space.length > 0 && JSON.stringify(space) });

/** @param {string[]} space */
const crumbs = (space) => h('nav.crumbs', { 'aria-label': 'Space' }, h('a', { href: spacePlace([]) }, 'All spaces'),
  space.map((label, index) => [' / ', h('a', { href: spacePlace(space.slice(0, index + 1)) }, visible(label))]));

/**
 * Fills an element with one page of a list at a time. `restart` returns to the first page.
 * @param {HTMLElement} element
 * @param {AbortSignal} signal
 * @param {(cursor: string | undefined, signal: AbortSignal) => Promise<[unknown, string | null]>} load
 *   Resolves to the content and the next cursor.
 */
function pages(element, signal, load) {
  let cursors = [''];
  /** @param {string[]} next */
  const turn = (next) => {
    cursors = next;
    return show();
  };
  const show = loader(element, signal, async (/** @type {AbortSignal} */ asking) => {
    const [content, next] = await load(cursors[cursors.length - 1] || undefined, asking);
    const name = `Pages of ${element.dataset.name}`;
    return [content, pager(cursors, next, (/** @type {string[]} */ to) => turn(to).then(() => element.focus()), name)];
  });
  show();
  keepCurrent(element, signal, (change) => change.kind.startsWith('record'), () => show.content());
  return { reload: () => show(), restart: () => turn(['']) };
}

/**
 * @param {string[]} prefix
 * @param {string | undefined} cursor
 * @param {AbortSignal} signal
 * @returns {Promise<[unknown, string | null]>}
 */
async function spacesBelow(prefix, cursor, signal) {
  const depth = prefix.length + 1;
  const { body } = await lookUp('/api/v2/spaces', { prefix, depth, limit: pageRows, cursor }, signal);
  /** @param {{space: string[], count: number}} found */
  const row = ({ space, count }) => h('li', { 'data-id': JSON.stringify(space) },
    space.length > prefix.length ? h('a', { href: spacePlace(space), dir: 'auto' }, visible(space[prefix.length]))
      : h('span.note', {}, 'Directly in this space'),
    h('span.note', {}, counted(count, 'record')));
  return [!body.spaces.length ? h('p.note', {}, 'A space begins with its first record.')
    : h('ul.entries', {}, body.spaces.map(row)), body.cursor];
}

/**
 * @param {State} state
 * @param {() => void} changed
 */
function controls(state, changed) {
  /** @param {Partial<State>} changes */
  const change = (changes) => {
    Object.assign(state, changes);
    refresh();
    changed();
  };
  const input = h('input.query', {
    type: 'search', value: state.q, 'aria-label': 'Find records', spellcheck: 'false', autocomplete: 'off',
    oninput: () => change({ q: input.value }),
  });
  const order = select([['', 'By key'], ['newest', 'Newest first']], state.order,
    { 'aria-label': 'Order', onchange: () => change({ order: order.value }) });
  const refresh = () => {
    input.placeholder = hints.get(state.by);
    order.disabled = !state.by && Boolean(state.q.trim());
  };
  refresh();
  const by = segments('Way to find', modes, state.by, (/** @type {string} */ next) => change({ by: next }));
  return h('div.controls.ruled', { role: 'search' }, input, h('div.filters', {}, by, order));
}

/**
 * @param {State} state
 * @param {(open: string) => void} onopen
 * @param {Row} record
 */
function recordRow(state, onopen, record) {
  const open = JSON.stringify([...record.space, record.key]);
  /** @param {MouseEvent} event */
  const onclick = (event) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    onopen(open);
  };
  const href = place('records', { ...state, open });
  return h('li', {}, h('a.row', { href, onclick, 'data-id': open, 'aria-current': String(open === state.open) },
    h('span.title', { dir: 'auto' }, visible(record.key)),
    h('span.meta', {}, badge(spaceName(record.space)), h('span', {}, bytes(record.size)), ago(record.updated_at),
      expiry(record.expires_at))));
}

/**
 * @param {State} state
 * @param {(open: string) => void} onopen
 * @param {string | undefined} cursor
 * @param {AbortSignal} signal
 * @returns {Promise<[unknown, string | null]>}
 */
async function recordList(state, onopen, cursor, signal) {
  const selected = selection(state);
  if (!selected) return [empty('The filter is not valid JSON yet', h('code', {}, hints.get('filter'))), null];
  const reads = [{ ...selected, values: false, limit: pageRows, cursor }];
  const [page] = (await lookUp('/api/v2/read', { reads }, signal)).body.results;
  const nothing = !state.q ? empty('No records', 'Programs and agent frameworks keep their state here.')
    : empty('Nothing found', !state.by && 'Words are matched whole, and only in records that were stored with a text.');
  // A query ranks every record that has a text, so those that do not match at all come last with a score of zero.
  const rows = page.records.filter((/** @type {Row} */ record) => record.score !== 0)
    .map((/** @type {Row} */ record) => recordRow(state, onopen, record));
  return [rows.length ? h('ul', {}, rows) : nothing, rows.length < page.records.length ? null : page.cursor];
}

/**
 * @param {Record<string, string>} parameters
 * @param {AbortSignal} signal
 */
export function recordsView({ space = '', q = '', by = '', order = '', open = '' }, signal) {
  /** @type {State} */
  const state = { space, q, by: hints.has(by) ? by : '', order, open };
  const results = h('div.results', { tabindex: -1, 'data-name': 'records' });
  const [below, detail] = [h('div', { tabindex: -1, 'data-name': 'spaces' }), h('div')];
  /** @param {string} next */
  const onopen = async (next) => {
    const row = results.querySelector('[aria-current=true]');
    state.open = next;
    history.pushState(null, '', place('records', state));
    await display();
    if (!next && row) row.focus();
    else if (!side.offsetParent) pane.focus();
  };
  const list = pages(results, signal, (cursor, asking) => recordList(state, onopen, cursor, asking));
  const spaces = pages(below, signal, (cursor, asking) => spacesBelow(labels(space), cursor, asking));
  const changed = () => Promise.all([list.reload(), spaces.reload(), showDetail()]).then(() => pane.focus());
  const showDetail = loader(detail, signal, async (/** @type {AbortSignal} */ asking) => {
    const path = labels(state.open);
    return path.length > 1 && recordDetail({ space: path.slice(0, -1), key: path[path.length - 1] }, asking, changed);
  });
  keepCurrent(detail, signal, (change) => change.key === labels(state.open).pop(), () => showDetail.content());
  const pane = h('section.pane', { 'aria-label': 'Spaces or open record', tabindex: 0 },
    h('h1.unseen.back', {}, 'Record'), button('← Back', () => onopen(''), '.close.quiet'),
    h('section.card.spaces', {}, h('h2', {}, space ? `In ${spaceName(labels(space))}` : 'Spaces'), below), detail);
  const side = h('div.side', {}, heading('Records', null, crumbs(labels(space))), controls(state, () => {
    rememberPlace(signal, () => place('records', state));
    list.restart();
  }), results);
  const view = h('div.split', {}, side, pane);
  const display = () => {
    view.classList.toggle('is-open', Boolean(state.open));
    for (const row of results.querySelectorAll('a.row')) row.ariaCurrent = String(row.dataset.id === state.open);
    return showDetail();
  };
  display();
  return view;
}
