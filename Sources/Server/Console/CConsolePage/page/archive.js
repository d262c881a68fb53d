// @ts-check
// The section of the archive: memories that expired or were forgotten, with a search and a way back.
import { get, write } from './api.js';
import {
  badge, button, empty, fill, h, heading, loader, memoryLink, pager, place, problem, rememberPlace, update,
} from './dom.js';
import { agent, ago, shown } from './format.js';
import { keepCurrent } from './live.js';
import { memoryText } from './markdown.js';

/**
 * @typedef {Omit<import('./overview.js').Memory, 'tags'> & {tags: string, archived_at: string, archive_reason: string}}
 *   Archived The archive sends its tags as JSON text.
 */

const pageRows = 20;
const foldedCharacters = 400;
const reasons = new Map([['ttl_expired', 'expired'], ['forget', 'forgotten'], ['archive', 'archived']]);

/**
 * @param {Archived} memory
 * @param {(memory: Archived) => void} restored
 */
function entry(memory, restored) {
  const said = h('div');
  const restore = () => write('POST', `/api/v1/archive/${encodeURIComponent(memory.id)}/restore`)
    .then(() => restored(memory), (error) => fill(said, problem(error)));
  const { title, label } = shown(memory);
  const [text, isLong] = [memoryText(memory), memory.content.length > foldedCharacters];
  const start = isLong ? h('p', { dir: 'auto' }, label) : text;
  return h('li.card', { 'data-id': memory.id },
    h('div.heading.unbroken', {}, title ? h('h2', { dir: 'auto' }, title) : start,
      button(['Restore', h('span.unseen', {}, ` ${label}`)], restore)),
    h('p.meta', {}, badge(reasons.get(memory.archive_reason) || memory.archive_reason, 'warn'), ago(memory.archived_at),
      badge(memory.namespace), h('span', {}, agent((memory.metadata || {}).agent_id)),
      JSON.parse(memory.tags).map((/** @type {string} */ tag) => h('span', { dir: 'auto' }, `#${tag}`))),
    isLong ? h('details', {}, h('summary', {}, 'Text'), text) : title && text, said);
}

/**
 * @param {Record<string, string>} parameters
 * @param {AbortSignal} signal
 */
export function archiveView(parameters, signal) {
  const [list, outcome] = [h('div', { tabindex: -1 }), h('div', { role: 'status' })];
  let cursors = [''];
  /** @param {string[]} next */
  const turn = (next) => {
    cursors = next;
    return show().then(() => list.focus({ preventScroll: true })).then(() => window.scrollTo(0, 0));
  };
  /** @param {Archived} memory */
  const restored = (memory) => {
    update(outcome, h('p.notice.good', {}, memoryLink(memory.id, shown(memory).label), ' is restored.'));
    turn(cursors);
  };
  const show = loader(list, signal, async (/** @type {AbortSignal} */ asking) => {
    const [q, namespace] = [words.value.trim(), branch.value.trim() || undefined];
    const query = { q, namespace, subtree: namespace && true, limit: pageRows, cursor: cursors[cursors.length - 1] };
    const page = await get('/api/v1/archive', query, asking);
    const nothing = cursors.length > 1 ? 'No more memories' : q || namespace ? 'Nothing found' : 'The archive is empty';
    return [
      page.count ? h('ul.stack', {}, page.archived.map((/** @type {Archived} */ memory) => entry(memory, restored)))
        : h('div.card', {}, empty(nothing, 'An expired memory arrives here with the next garbage collection.')),
      pager(cursors, page.next, turn),
    ];
  });
  const oninput = () => {
    cursors = [''];
    fill(outcome);
    rememberPlace(signal, () => place('archive', { q: words.value, namespace: branch.value }));
    show();
  };
  const words = h('input', {
    type: 'search', value: parameters.q, placeholder: 'Search titles, texts and tags', maxlength: 200, dir: 'auto',
    'aria-label': 'Search the archive', 'data-first': true, oninput,
  });
  const branch = h('input', {
    value: parameters.namespace, placeholder: 'Any namespace', 'aria-label': 'Namespace', spellcheck: 'false', oninput,
  });
  show();
  const kinds = ['archived', 'expired', 'restored', 'purged', 'erased'];
  keepCurrent(list, signal, (change) => kinds.includes(change.kind), () => show.content());
  return h('div.page.slim', {}, heading('Archive', 'Memories that expired or were forgotten, newest first.'),
    h('div.filters.above', { role: 'search' }, words, branch), outcome, list);
}
