// Shows a visitor's edit beside what somebody else has stored meanwhile, and lets them choose field by field.
import { difference } from './difference.js';
import { badge, h } from './dom.js';

/**
 * `base`, `mine` and `theirs` have the texts of the fields: as the edit began, as typed, and as stored now. A field that
 * only one side has changed is taken from that side; one that both have changed waits for a choice.
 * `merged()` returns the texts as they are chosen.
 */
export function conflict(labels, base, mine, theirs) {
  const names = Object.keys(labels).filter((name) => mine[name] !== theirs[name]);
  const comparison = (name) => {
    const [left, right] = difference(mine[name], theirs[name]);
    const isDisputed = mine[name] !== base[name] && theirs[name] !== base[name];
    const version = (value, label, runs, checked) => h('div.version', {},
      h('label', {}, h('input', { type: 'radio', name, value, checked, required: true }), label),
      h('p.content', { dir: 'auto', tabindex: 0 },
        runs.map((run) => (run.isChanged ? h('mark', {}, run.text) : run.text))));
    return h('fieldset', {}, h('legend', {}, labels[name], ' ', isDisputed && badge('changed by both', 'warn')),
      h('div.versions', {}, version('mine', 'Yours', left, theirs[name] === base[name]),
        version('theirs', 'Stored now', right, mine[name] === base[name])));
  };
  const element = h('div.conflict', {},
    names.length ? names.map(comparison) : h('p', {}, 'Its fields are already as you have typed them.'));
  const choice = (name) => (element.querySelector(`[name=${name}]:checked`)?.value === 'theirs' ? theirs : mine)[name];
  return { element, merged: () => Object.fromEntries(Object.keys(labels).map((name) => [name, choice(name)])) };
}
