// @ts-check
// The earlier versions of a memory, reverting to one of them, and the page of a deleted or archived memory.
import { get, memoryPath, write } from './api.js';
import { comparison } from './comparison.js';
import { badge, button, fill, formDialog, h, problem, toast } from './dom.js';
import { waitsForApproval } from './editor.js';
import { eraseButton } from './erasure.js';
import { agent, ago, shortID, shown } from './format.js';
import { memoryText } from './markdown.js';

/**
 * @typedef {import('./comparison.js').Fields} Fields
 * @typedef {{kind: string, at: string, agent_id: string | null}} Removal
 * @typedef {{id: string, versions: Fields[], state: string, removed: Removal | null, next: number | null}} History
 * @typedef {(id: string | undefined) => void} Changed Gets the id of the memory to show after a write.
 */

const versionsAtOnce = 5;

/**
 * The heading above a memory's text. Without a title, only screen readers get one.
 * @param {Fields} memory
 */
export function memoryHeading(memory) {
  const { title } = shown(memory);
  return title ? h('h2', { dir: 'auto' }, title) : h('h2.unseen', {}, `Memory ${shortID(memory.id)}`);
}

/**
 * Reads one version more than is shown, because each is compared with the one before it.
 * @param {string} id
 * @param {AbortSignal} signal
 * @param {number} [before]
 * @returns {Promise<History>}
 */
export const readHistory = (id, signal, before) =>
  get(`${memoryPath(id, 'v2')}/history`, { limit: versionsAtOnce + 1, before }, signal);

/**
 * @param {string} id
 * @param {Fields} version
 * @param {Fields | null} current The live memory as the visitor sees it, or null if it was removed.
 * @param {Changed} changed
 */
function revert(id, version, current, changed) {
  const submit = async () => {
    const options = { body: { version: version.version }, version: current && current.version };
    const answer = await write('POST', `${memoryPath(id, 'v2')}/revert`, options).catch((error) => {
      if (!error.body || !error.body.current) throw error;
      changed(id);
      throw new Error('This memory was changed since you opened it, so it was not reverted. Cancel, and look again.');
    });
    toast(answer.isPending ? waitsForApproval : `The memory is ${current ? 'reverted' : 'restored'}.`);
    changed(id);
  };
  const { title } = shown(version);
  const content = current
    ? [h('p.note', {}, 'The current text stays in the history.'),
      comparison(current, version, ['Now', 'After reverting'])]
    : [title && h('p.strong', { dir: 'auto' }, title), h('p.content', { dir: 'auto' }, version.content)];
  const action = current ? 'Revert' : 'Restore';
  formDialog({ title: `${action} this memory?`, content, action, submit, kind: '.wide', isDangerous: false });
}

/**
 * Lists the versions, newest first, each with its differences from the one before.
 * @param {History} history The first page.
 * @param {Fields | null} current The live memory, or null if it was removed.
 * @param {AbortSignal} signal
 * @param {Changed} changed
 */
export function versionList({ id, versions, next }, current, signal, changed) {
  const [list, rest] = [h('ul.history'), h('div')];
  /** @param {number} index */
  const row = (index) => {
    const [version, previous] = versions.slice(index);
    const label = [current ? 'Revert' : 'Restore', h('span.unseen', {}, ` to version ${version.version}`)];
    const isCurrent = current && index === 0;
    return h('li', { 'data-id': version.version, tabindex: -1 },
      h('div.heading', {},
        h('p.meta', {}, h('b', {}, `Version ${version.version}`), h('span', {}, agent(version.agent_id)),
          ago(version.at)),
        isCurrent ? badge('current', 'accent') : button(label, () => revert(id, version, current, changed))),
      previous ? comparison(previous, version, ['Before', 'After']) : h('p.note', {}, 'No earlier version is kept.'));
  };
  const addRows = () => {
    while (list.children.length < versions.length - (next ? 1 : 0)) list.append(row(list.children.length));
    fill(rest, next && button('Show older versions', addPage));
  };
  const addPage = () => {
    const [count, before] = [list.children.length, next];
    if (before === null) return;
    // A live update would fold the list again.
    list.classList.add('unfolded');
    readHistory(id, signal, before).then((page) => {
      // A double click requests the same page twice.
      if (next !== before) return;
      versions = [...versions, ...page.versions];
      next = page.next;
      addRows();
      (list.children[count] || list.lastChild).focus();
    }, (error) => fill(rest, problem(error), button('Show older versions', addPage)));
  };
  addRows();
  return [list, rest];
}

/**
 * @param {History} history
 * @param {AbortSignal} signal
 * @param {Changed} changed
 */
export function removedMemory(history, signal, changed) {
  const { id, state, removed, versions: [last] } = history;
  const remover = removed && agent(removed.agent_id);
  return h('article.memory', {},
    h('div.heading', {}, h('span.crumb', {}, last.namespace), h('div.actions', {},
      button(state === 'deleted' ? 'Undo the delete' : 'Restore', () => revert(id, last, null, changed)),
      eraseButton(id, shown(last).label, changed))),
    memoryHeading(last),
    h('p.notice.warn.byline', {}, `This memory was ${state}`, remover && ` by ${remover}`,
      removed && [' ', ago(removed.at)], '.'),
    memoryText(last),
    h('section.part-of', {}, h('h3', {}, 'History'), versionList(history, null, signal, changed)));
}
