// @ts-check
// The dialogs that make a link from a memory, and that end a link.
import { get, recall, write } from './api.js';
import { badge, field, formDialog, h, loader, select, toast } from './dom.js';
import { waitsForApproval } from './editor.js';
import { relation, shortened, shown } from './format.js';

/** @typedef {import('./overview.js').Memory} Memory */

const choicesShown = 6;
const relations = ['related_to', 'supersedes', 'contradicts', 'derived_from'];

/**
 * @param {Memory} memory The source of the link.
 * @param {import('./history.js').Changed} changed
 */
export function makeLink(memory, changed) {
  const closed = new AbortController();
  const kind = select(relations.map((name) => [name, relation(name)]), relations[0]);
  const choices = h('div.choices', { role: 'radiogroup', 'aria-label': 'Other memory' });
  /** @param {Memory} other */
  const choice = (other) => h('label.check', {},
    h('input', { type: 'radio', name: 'target', value: other.id, required: true }),
    h('span', { dir: 'auto' }, shortened(shown(other).label, 120), ' ', badge(other.namespace)));
  const show = loader(choices, closed.signal, async (/** @type {AbortSignal} */ signal) => {
    const [context, limit] = [words.value.trim(), choicesShown + 1];
    const { memories } = await (context ? recall({ context, limit, rerank: false }, signal)
      : get('/api/v1/memories', { order: 'updated', limit }, signal));
    const others = memories.filter((/** @type {Memory} */ other) => other.id !== memory.id).slice(0, choicesShown);
    return others.length ? others.map(choice) : h('p.note', {}, 'No other memory was found.');
  });
  const words = h('input', { type: 'search', placeholder: 'Type some words', dir: 'auto', oninput: () => show() });
  const submit = async () => {
    const chosen = choices.querySelector(':checked');
    if (!chosen) throw new Error('Choose the memory that the link leads to.');
    const body = { source_id: memory.id, target_id: chosen.value, relation: kind.value };
    toast((await write('POST', '/api/v1/links', { body })).isPending ? waitsForApproval : 'The memories are linked.');
    changed(memory.id);
  };
  const content = [
    h('p.strong', { dir: 'auto' }, shown(memory).label), field('Relation', kind, null),
    field('Find the other memory', words, null), choices,
  ];
  formDialog({ title: 'Add a link', content, action: 'Link', submit, kind: '', isDangerous: false })
    .addEventListener('close', () => closed.abort());
  show();
}

/**
 * @param {{source_id: string, target_id: string, relation: string}} link
 * @param {string} description
 * @param {() => void} done
 */
export function endLink(link, description, done) {
  const submit = async () => {
    const body = { source_id: link.source_id, target_id: link.target_id, relation: link.relation };
    await write('POST', '/api/v1/kg/invalidate', { body });
    toast('The link has ended.');
    done();
  };
  const content = h('p', {}, 'The link ', h('b', { dir: 'auto' }, description),
    ' will no longer be valid. The graph still shows when it was.');
  formDialog({ title: 'End this link?', content, action: 'End the link', submit, kind: '', isDangerous: false });
}
