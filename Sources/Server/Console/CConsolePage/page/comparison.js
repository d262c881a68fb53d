// @ts-check
// Shows the fields in which two versions of a memory differ, side by side and with the differing words marked.
import { difference } from './difference.js';
import { h } from './dom.js';
import { shown } from './format.js';

/** @typedef {Record<string, any>} Fields The fields of a memory, as the API names them. */

const labels = {
  title: 'Title', content: 'Content', namespace: 'Namespace', tags: 'Tags', tier: 'Tier', priority: 'Priority',
  confidence: 'Confidence', metadata: 'Metadata',
};

/** Authors are shown beside each version, and the other members are the node's bookkeeping. */
const hiddenMetadata = ['agent_id', 'updated_by', 'derived_title', 'mneme_stated', 'mneme_first_title'];

/**
 * Returns a field as text.
 * @param {Fields} memory
 * @param {string} name
 */
function fieldText(memory, name) {
  const value = memory[name];
  if (name === 'title') return shown(memory).ownTitle || '';
  if (name === 'tags') return (value || []).join(', ');
  if (name !== 'metadata') return String(value);
  return Object.entries(value || {}).filter(([key]) => !hiddenMetadata.includes(key))
    .map(([key, member]) => `${key}: ${JSON.stringify(member)}`).sort().join('\n');
}

/**
 * @param {string} label
 * @param {{text: string, isChanged: boolean}[]} runs
 * @param {'del' | 'ins'} tag
 */
const side = (label, runs, tag) => h('div.version', {}, h('p.label', {}, label),
  h('p.content', { dir: 'auto', tabindex: 0 }, runs.map((run) => (run.isChanged ? h(tag, {}, run.text) : run.text))));

/**
 * @param {Fields} before
 * @param {Fields} after A field that is missing or null counts as unchanged.
 * @param {[string, string]} names The captions of the two sides.
 * @returns {HTMLElement}
 */
export function comparison(before, after, names) {
  const groups = Object.entries(labels)
    .filter(([name]) => after[name] !== undefined && after[name] !== null && after[name] !== before[name])
    .map(([name, label]) => [label, fieldText(before, name), fieldText({ ...before, ...after }, name)])
    .filter(([, left, right]) => left !== right)
    .map(([label, left, right]) => {
      const [removed, added] = difference(left, right);
      return h('fieldset', {}, h('legend', {}, label),
        h('div.versions', {}, side(names[0], removed, 'del'), side(names[1], added, 'ins')));
    });
  return h('div.comparison', {}, groups.length ? groups : h('p.note', {}, 'The texts are the same.'));
}
