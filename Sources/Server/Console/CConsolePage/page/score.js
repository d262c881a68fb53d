// Shows what the score of a recalled memory is made of: the sum of its parts, times its nearness.
import { bar, h } from './dom.js';

const parts = [
  ['words', 'It has words of the question.'], ['meaning', 'It is near the question in meaning.'],
  ['neighbours', 'It was stored beside a good match.'], ['standing', 'Its priority, use and age.'],
  ['time', 'It fits the time that the question asks about.'],
  ['reranker', 'A model read it together with the question.'],
];
const decimal = (value) => value.toFixed(3);
const present = (hit) => parts.filter(([name]) => hit.explain[name] > 0);

/** One line for a list. */
export function scoreLine(hit) {
  const { explain } = hit;
  const scale = (explain.nearness * (explain.superseded ?? 1)) / Math.max(1, hit.score);
  return h('span.score', {}, h('b', {}, h('span.unseen', {}, 'score '), hit.score.toFixed(2)),
    bar(present(hit).map(([name]) => [explain[name] * scale, name])),
    present(hit).map(([name]) => h(`span.part.${name}`, {}, `${name} ${explain[name].toFixed(2)}`)));
}

/** The whole sum, with what each part means. */
export function scoreSum(hit) {
  const { explain } = hit;
  const row = (name, value, text) =>
    h('tr', {}, h('th', { scope: 'row' }, name), h('td.figure', {}, value), h('td.note', {}, text));
  return h('table.sum', {}, h('tbody', {},
    present(hit).map(([name, text]) => row(h(`span.part.${name}`, {}, name), decimal(explain[name]), text)),
    explain.nearness !== 1 && row('nearness', `× ${decimal(explain.nearness)}`, 'It is in a namespace further up.'),
    explain.superseded && row('corrected', `× ${decimal(explain.superseded)}`, 'Its correction takes its place.'),
    row(h('b', {}, 'score'), h('b', {}, decimal(hit.score)), 'Comparable within this answer only.')));
}
