// One memory: its text, who wrote it, why it was found, its links, its history and its last changes.
import { get, memory as readMemory, memoryWithCorrection, optional } from './api.js';
import { badge, button, empty, facts, fill, h, memoryLink, place, problem } from './dom.js';
import { correctMemory, deleteMemory, editMemory, forgetMemory } from './editor.js';
import { eraseButton } from './erasure.js';
import { agent, ago, counted, name, number, outdated, relation, shortID, shown } from './format.js';
import { memoryHeading, readHistory, removedMemory, versionList } from './history.js';
import { endLink, makeLink } from './linking.js';
import { memoryText } from './markdown.js';
import { keepButton, tagLink } from './overview.js';
import { scoreSum } from './score.js';

const linksAtOnce = 12;
const changesShown = 10;
const inverses = new Map([
  ['supersedes', 'superseded by'], ['contradicts', 'contradicted by'], ['derived_from', 'source of'],
]);

const part = (title, ...content) => h('section.part-of', {}, h('h3', {}, title), content);

async function linkRow(link, id, signal, changed) {
  const isOutgoing = link.source_id === id;
  const otherID = isOutgoing ? link.target_id : link.source_id;
  const other = await optional(readMemory(otherID, signal));
  const words = (!isOutgoing && inverses.get(link.relation)) || relation(link.relation);
  const hasEnded = Date.parse(link.valid_until) <= Date.now();
  const label = other && shown(other).label;
  const description = `${words} ${label ?? otherID}`;
  const end = button(['End', h('span.unseen', {}, ` ${description}`)],
    () => endLink(link, description, () => changed(id)), '.quiet.small');
  return h('li', {}, h('span.note', {}, words), other ? memoryLink(otherID, label) : h('code', {}, otherID),
    h('span.note', {}, hasEnded ? ['ended ', ago(link.valid_until)] : [ago(link.created_at), ' ', end]));
}

/** Each title costs a request, so a memory with thousands of links shows them by the dozen. */
function links(memory, signal, changed) {
  const add = button('Add a link', () => makeLink(memory, changed));
  if (!memory.links.length) return h('div.heading', {}, h('p.note', {}, 'This memory has no links.'), add);
  const [list, rest] = [h('ul.lines'), h('div')];
  const more = async () => {
    const next = memory.links.slice(list.children.length, list.children.length + linksAtOnce);
    const hadFocus = rest.contains(document.activeElement);
    // A live update would fold the list again.
    list.classList.toggle('unfolded', list.children.length > 0);
    fill(rest);
    try {
      const rows = await Promise.all(next.map((link) => linkRow(link, memory.id, signal, changed)));
      list.append(...rows);
      const left = memory.links.length - list.children.length;
      fill(rest, left > 0 && button(`Show more (${number(left)} left)`, more));
      if (hadFocus) rows[0].querySelector('a')?.focus();
    } catch (error) {
      fill(rest, problem(error));
    }
  };
  more();
  return [list, rest, h('div.heading', {}, h('a', { href: place('graph', { id: memory.id }) }, 'Show on the time line'), add)];
}

/** The audit needs a right of its own. Without it this part stays away. */
function changes(memory, signal) {
  const element = h('div');
  const line = (change) => h('li', {}, h('span.note', {}, change.kind),
    h('span', {}, agent(change.agent_id) ?? 'no name'), h('span.note', {}, ago(change.at)));
  // Each shard of a fleet has its own audit log.
  const headers = memory.shard ? { 'X-Mneme-Shard': memory.shard } : {};
  optional(get('/api/v2/audit', { id: memory.id, limit: changesShown }, signal, headers)).then(
    (page) => page?.count && fill(element, part('Last changes', h('ul.lines', {}, page.changes.map(line)))),
    (error) => fill(element, part('Last changes', problem(error))));
  return element;
}

function properties(memory) {
  const metadata = memory.metadata ?? {};
  return [
    facts([
      ['Tier', memory.tier], ['Expires', memory.expires_at ? ago(memory.expires_at) : 'never'],
      ['Priority', `${memory.priority} of 10`], ['Confidence', memory.confidence],
      ['Recalled', counted(memory.access_count, 'time')], ['Source', memory.source], ['Scope', name(metadata.scope)],
      ['Id', h('code', {}, memory.id)],
    ]),
    h('details', {}, h('summary', {}, 'Text as stored'), h('pre', { dir: 'auto' }, memory.content)),
    h('details', {}, h('summary', {}, 'Metadata'), h('pre', {}, JSON.stringify(metadata, null, 2))),
  ];
}

function byline(memory) {
  const [author, editor] = [agent(memory.metadata?.agent_id), agent(memory.metadata?.updated_by)];
  return h('p.note.byline', {}, 'Written ', author && ['by ', h('b', {}, author), ' '], ago(memory.created_at),
    memory.updated_at !== memory.created_at
      && [' · changed ', editor && ['by ', h('b', {}, editor), ' '], ago(memory.updated_at)],
    memory.attested && [' ', badge(`signed by ${memory.attested}`, 'good')]);
}

/** `hit` is the memory as recall has answered it, if it has. `changed(id)` is told what to show after a write. */
export async function memoryDetail(id, hit, signal, changed) {
  // A memory is shown even if its history cannot be read.
  const [memory, history] = await Promise.all([
    optional(memoryWithCorrection(id, signal)), optional(readHistory(id, signal)).catch((error) => ({ error })),
  ]);
  if (!memory && history?.error) throw history.error;
  if (!memory) {
    return history?.versions.length ? removedMemory(history, signal, changed)
      : empty('No such memory', 'It was erased, its history has ended, or your key may not read it.');
  }
  const mark = outdated({ ...memory, followed_by: hit?.followed_by }, (newer) => memoryLink(newer, shortID(newer)));
  const { label, path } = shown(memory);
  return h('article.memory', {},
    h('div.heading', {},
      h('a.crumb', { href: place('namespaces', { name: memory.namespace }) }, memory.namespace),
      h('div.actions', {}, memory.expires_at && keepButton(memory, () => changed(memory.id)),
        !path && !memory.superseded_by && button('Correct', () => correctMemory(memory, changed)),
        button('Edit', () => editMemory(memory, changed)),
        button('Forget', () => forgetMemory(memory, changed)),
        button('Delete', () => deleteMemory(memory, changed)), eraseButton(memory.id, label, changed))),
    memoryHeading(memory), byline(memory), mark && h('p.notice.warn.outdated', {}, mark),
    path && h('p.note.byline', {}, 'To correct this note, edit its file and run ', h('code', {}, 'mneme mine'), ' again.'),
    memoryText(memory),
    memory.tags.length > 0 && h('p.tags', {}, h('span.unseen', {}, 'Tags: '), memory.tags.map(tagLink)),
    hit && part('Why it was found', scoreSum(hit)),
    part('Links', links(memory, signal, changed)), part('Properties', properties(memory)),
    history && part('History', history.error ? problem(history.error) : versionList(history, memory, signal, changed)),
    changes(memory, signal));
}
