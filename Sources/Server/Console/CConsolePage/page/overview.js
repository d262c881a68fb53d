// @ts-check
// The first screen, beside the list of memories: what expires next, and which agents and tags are active.
import { get, memoryPath, write } from './api.js';
import { button, h, memoryLink, place, toast } from './dom.js';
import { waitsForApproval } from './editor.js';
import { agent, ago, counted, expiry, shortened, shown, total } from './format.js';

/**
 * @typedef {{id: string, title: string, content: string, namespace: string, tags: string[], tier: string,
 *   updated_at: string, expires_at?: string, metadata: Record<string, unknown>}} Memory
 */

const expiringShown = 6;
const recentRead = 50;
const agentsShown = 5;
const tagsShown = 16;

/**
 * Returns a button that promotes a memory, so that it no longer expires.
 * @param {Memory} memory
 * @param {() => void} done
 */
export const keepButton = (memory, done) => button(['Keep', h('span.unseen', {}, ` ${shown(memory).label}`)], () =>
  write('POST', `${memoryPath(memory.id)}/promote`).then((answer) => {
    toast(answer.isPending ? waitsForApproval : 'The memory no longer expires.');
    done();
  }, (error) => toast(error.message)));

/** @param {string} tag */
export const tagLink = (tag) => h('a.badge.plain', { href: place('memories', { tag }), dir: 'auto' }, tag);

/** @param {string} name */
export const agentLink = (name) => h('a', { href: place('memories', { agent: name }) }, name);

/**
 * Registrations, messages and policies are stored as memories too, but no agent has learned them.
 * @param {Memory} memory
 */
const isLearned = (memory) => !memory.namespace.startsWith('_') && !memory.tags.includes('_namespace_standard');

/**
 * Groups learned memories by their named author, in the order of each author's first memory.
 * @param {Memory[]} memories
 */
export function byAuthor(memories) {
  /** @type {Map<string, Memory[]>} */
  const groups = new Map();
  for (const memory of memories.filter(isLearned)) {
    const name = agent((memory.metadata || {}).agent_id);
    if (name && name !== 'anonymous') groups.set(name, [...groups.get(name) || [], memory]);
  }
  return [...groups];
}

/**
 * @param {AbortSignal} signal
 * @param {() => void} changed
 */
export async function overview(signal, changed) {
  const [expiring, recent] = await Promise.all([
    get('/api/v1/memories', { order: 'expiry', limit: expiringShown, total: true }, signal),
    get('/api/v1/memories', { order: 'updated', limit: recentRead }, signal),
  ]);
  /** @param {Memory} memory */
  const row = (memory) => h('li', { 'data-id': memory.id },
    h('div', {}, memoryLink(memory.id, shortened(shown(memory).label, 120)),
      h('p.meta', {}, expiry(memory.expires_at), h('span', {}, memory.namespace))),
    keepButton(memory, changed));
  /** @type {Memory[]} */
  const learned = recent.memories.filter(isLearned);
  const authors = byAuthor(learned).slice(0, agentsShown);
  const tags = [...new Set(learned.flatMap((memory) => memory.tags))].slice(0, tagsShown);
  return h('div.stack.overview', {},
    h('section.card.expiring', {},
      h('div.heading', {}, h('h2', {}, 'Expiring next'), expiring.total > 0
        && h('a.note', { href: place('memories', { order: 'expiry' }) }, `Show all ${total(expiring)}`)),
      expiring.count ? h('ul.entries', {}, expiring.memories.map(row))
        : h('p.note', {}, 'No memory has an expiry, so your agents will lose nothing.')),
    authors.length > 0 && h('section.card', {},
      h('div.heading', {}, h('h2', {}, 'Who is learning'),
        h('span.note', {}, `In the newest ${counted(recent.count, 'memory', 'memories')}`)),
      h('ul.entries', {}, authors.map(([name, own]) => h('li', { 'data-id': name },
        agentLink(name),
        h('span.note', {}, counted(own.length, 'memory', 'memories'), ' · ', ago(own[0].updated_at))))),
      tags.length > 0 && h('p.tags', {}, h('span.unseen', {}, 'Tags: '), tags.map(tagLink))));
}
