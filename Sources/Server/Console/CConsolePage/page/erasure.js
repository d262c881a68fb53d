// @ts-check
// Lets an administrator erase a memory, and shows the progress until every node has removed its text.
import { caller, get, memoryPath, write } from './api.js';
import { button, dialog, formDialog, h, problem, repeat, update } from './dom.js';

/**
 * @typedef {{id: number, detail: string, set_aside: string[]}} NodeProgress
 * @typedef {{erasure: number, complete: boolean, nodes: NodeProgress[], derived?: string[], copies?: string[],
 *   warning?: string}} Erasure
 */

const pollMilliseconds = 1000;

/** @param {Erasure} erasure */
const status = ({ complete, nodes }) => [
  complete ? h('p.notice.good', {}, 'The erasure is complete.')
    : h('p.notice.warn', {}, 'Some nodes still have the text. The erasure continues if you close this dialog.'),
  h('ul', {}, nodes.map((node) => h('li.note', {}, node.detail))),
  nodes.flatMap((node) => node.set_aside.map((path) => h('p.notice.warn', {}, h('code', {}, path),
    ` on node ${node.id} may still contain the text. A recovery set that directory aside; delete it yourself.`))),
];

/**
 * @param {Erasure} erasure
 * @param {string | null} shard The shard of a fleet that numbered the erasure.
 * @param {() => void} onclose
 */
function showProgress(erasure, shard, onclose) {
  const state = h('div.stack', { role: 'status' }, status(erasure));
  const actions = h('div.actions', {}, button('Close', () => element.close()));
  const derived = (erasure.derived || []).map((id) => h('p.notice.warn', {}, h('code', {}, id),
    ' was derived from this memory and may contain its text. It was not erased.'));
  if (erasure.warning) derived.push(h('p.notice.warn', {}, erasure.warning));
  const copies = (erasure.copies || []).map((id) => h('p.note', {}, h('code', {}, id),
    ' was a copy with the same text, and is erased too.'));
  const element = dialog(`Erasure ${erasure.erasure}`, [state, ...copies, ...derived, actions]);
  const polling = new AbortController();
  element.addEventListener('close', () => polling.abort());
  element.addEventListener('close', onclose);
  if (erasure.complete) return;
  const path = `/api/v2/erasures/${erasure.erasure}`, headers = shard ? { 'X-Mneme-Shard': shard } : {};
  repeat(pollMilliseconds, polling.signal, () => get(path, {}, polling.signal, headers).then(
    (/** @type {Erasure} */ latest) => {
      update(state, status(latest));
      if (latest.complete) polling.abort();
    },
    (error) => update(state, problem(error))));
}

/**
 * Returns the button, or null if the visitor is not an administrator of all namespaces.
 * @param {string} id
 * @param {string} title
 * @param {import('./history.js').Changed} changed
 */
export function eraseButton(id, title, changed) {
  const grants = /** @type {{may: string[], in: string}[] | null} */ (caller.grants);
  if (grants && !grants.some((grant) => grant.may.includes('admin') && grant.in === '**')) return null;
  const submit = async () => {
    const { body, shard } = await write('POST', `${memoryPath(id, 'v2')}/erase`);
    changed(undefined);
    showProgress(body, shard, () => changed(undefined));
  };
  const content = () => [
    h('p', {}, h('b', { dir: 'auto' }, title), ' and its whole history will be removed from the files of every node. ',
      'Existing backups and federation peers may still have the text.'),
    h('label.check', {}, h('input', { type: 'checkbox', required: true }), 'I understand that this cannot be undone'),
  ];
  return button('Erase', () => formDialog({
    title: 'Erase this memory?', content: content(), action: 'Erase', submit, kind: '', isDangerous: true,
  }));
}
