// @ts-check
// The section of agents: who has written lately, who is registered, and which API keys exist. It is read-only.
import { get, optional } from './api.js';
import { badge, card, h, heading, loader, memoryLink, table } from './dom.js';
import { ago, number, shortened, shown } from './format.js';
import { agentLink, byAuthor } from './overview.js';

/**
 * @typedef {{agent_id: string, agent_type: string, capabilities: string[], last_seen_at: string}} Registration
 * @typedef {{id: string, agent_id: string, state: string, created_at: string, expires_at: string | null,
 *   grants: {may: string[], in: string}[]}} Key
 */

const recentRead = 200;
const modes = new Map([
  ['open', 'This cluster serves requests without a key.'],
  ['optional', 'Keys are optional: this cluster also serves requests without one.'],
  ['required', 'Every request needs a key.'],
]);

/** @param {...unknown} text */
const note = (...text) => h('p.note', {}, text);

/** @param {AbortSignal} signal */
async function writers(signal) {
  const { memories } = await get('/api/v1/memories', { order: 'updated', limit: recentRead }, signal);
  const rows = byAuthor(memories).map(([name, own]) =>
    [agentLink(name), number(own.length), ago(own[0].updated_at),
      memoryLink(own[0].id, shortened(shown(own[0]).label, 60))]);
  if (!rows.length) return note('No named agent has written a memory lately.');
  return [
    note(`The authors of the ${number(memories.length)} most recently changed memories.`),
    table('Authors', ['Agent', 'Memories', 'Last change', 'Newest memory'], rows),
  ];
}

/** @param {AbortSignal} signal */
async function registrations(signal) {
  const { agents, truncated, total } = await get('/api/v1/agents', {}, signal);
  if (!agents.length) return note('No agent is registered. An agent can write without registering.');
  const rows = table('Registrations', ['Agent', 'Type', 'Capabilities', 'Last seen'],
    agents.map((/** @type {Registration} */ found) =>
      [agentLink(found.agent_id), found.agent_type, found.capabilities.join(', '), ago(found.last_seen_at)]));
  if (!truncated) return rows;
  const cut = `The first ${number(agents.length)} of ${number(total)} agents. `;
  return [note(cut, h('code', {}, 'mneme agents list'), ' shows all.'), rows];
}

/** @param {Key} key */
const keyRow = (key) => [
  agentLink(key.agent_id), badge(key.state, key.state === 'valid' ? 'good' : 'plain'),
  key.grants.map((grant) => h('div', {}, `${grant.may.join(', ')} in `, h('code', {}, grant.in))),
  ago(key.created_at), key.expires_at ? ago(key.expires_at) : 'never', h('code', {}, key.id),
];

/** @param {AbortSignal} signal */
async function keys(signal) {
  const found = await optional(get('/cluster/v1/keys', {}, signal));
  if (!found) return note('Only a key with ', h('code', {}, 'admin'), ' in ', h('code', {}, '**'), ' may list keys.');
  return [
    note(modes.get(found.mode), ' Create, rotate and revoke keys with ', h('code', {}, 'mneme keys'), '.'),
    found.count > 0 && table('Keys', ['Agent', 'State', 'Rights', 'Created', 'Expires', 'Id'], found.keys.map(keyRow)),
  ];
}

/**
 * @param {unknown} _ The section has no parameters.
 * @param {AbortSignal} signal
 */
export function agentsView(_, signal) {
  const parts = Object.entries({ 'Recent authors': writers, 'Registered agents': registrations, 'API keys': keys });
  return h('div.page', {}, heading('Agents', 'Who writes to this store, and with which rights.'),
    h('div.stack', {}, parts.map(([title, make]) => {
      const content = h('div.stack');
      loader(content, signal, make)();
      return card(title, content);
    })));
}
