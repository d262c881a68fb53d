// The section of the cluster, as the node that has served the page sees it. It needs no leader, and refreshes itself.
import { get } from './api.js';
import { badge, bar, button, card, facts, h, heading, repeat, table, tableRow, update } from './dom.js';
import { ago, bytes, counted, duration, moment, number } from './format.js';

const pauseMilliseconds = 1000;
const backupPauseMilliseconds = 5000;
/** A node that hangs should be shown as such long before a request would be given up. */
const patienceMilliseconds = 4000;

const capitalized = (text) => text[0].toUpperCase() + text.slice(1);
const unknown = () => h('span.note', {}, '–');
const digest = (text) => h('code', {}, text.slice(0, 16));

function warnings(status) {
  return [
    status.leader_id === null && 'This node knows of no leader. Writes wait until a majority of the voters reach each other.',
    status.leader_id !== null && status.health.state !== 'healthy' && `${capitalized(status.health.summary)}.`,
    status.leader_state?.same === false && 'This node and the leader differ after the same entry.',
    ...(status.health.failed_dials ?? []).map(({ id, address, reason }) =>
      `This node cannot connect to node ${id} at ${address}: ${reason}.`),
    status.storage?.low && !status.storage.refusal && 'The disk has too little room, so new writes are refused.',
    status.clock.disputed && 'The clocks of the nodes disagree, so nothing is removed by time.',
    ...status.storage?.problems ?? [], ...status.tls?.problems ?? [], status.keys.warning,
  ].filter(Boolean);
}

/** How many entries this node has yet to apply, as far as it has heard of them. */
const ownLag = (status) =>
  Math.max(0, Math.max(status.commit_index, status.leader_state?.applied_index ?? 0) - status.applied_index);

function tiles(status) {
  const tile = (name, value, note) => h('div.card', {}, h('dt', {}, name), h('dd.big', {}, value), h('dd.note', {}, note));
  const { same, applied_index: index } = status.leader_state ?? {};
  const compared = status.role === 'leader' ? 'Each follower checks its own against it'
    : typeof same !== 'boolean' ? 'Not compared with the leader just now'
      : `${same ? 'Same as' : 'Differs from'} the leader’s at entry ${number(index)}`;
  const { voters, voters_alive: alive, failures_tolerated: tolerated } = status.health;
  return [
    tile('Voters alive', `${alive ?? '?'} of ${voters}`,
      tolerated === null ? 'Not known just now' : `${tolerated || 'No'} more may fail`),
    tile('Leader', status.leader_id === null ? 'None' : `Node ${status.leader_id}`, `Term ${number(status.term)}`),
    tile('This node', `Node ${status.node_id}`, `${status.role}, up for ${duration(status.uptime_ms)}`),
    tile('Entries applied', number(status.applied_index), `${number(ownLag(status))} to go`),
    tile('Digest', h('code', {}, status.digest.slice(0, 8)), compared),
  ];
}

function member(peer, status) {
  const [isOwn, leads] = [peer.id === status.node_id, peer.id === status.leader_id];
  const heard = leads ? status.leader_state : null;
  const lag = peer.lag_entries ?? (isOwn && status.leader_id !== null ? ownLag(status) : null);
  const fault = status.health.stalled?.some(({ id }) => id === peer.id) ? 'stalled' : 'silent';
  const contact = peer.last_contact_ms ?? heard?.heard_ms_ago;
  const state = isOwn ? [status.digest, status.applied_index] : heard && [heard.digest_prefix, heard.applied_index];
  return [
    [h('b', {}, `Node ${peer.id}`), isOwn && h('span.note', {}, ' (this one)')],
    leads ? badge('leader', 'accent') : badge(peer.role),
    peer.alive ? badge('alive', 'good') : peer.alive === false ? badge(fault, 'bad') : badge('unknown'),
    peer.address ? h('code', {}, peer.address) : unknown(),
    // A new leader counts from zero for a member that has not answered it yet.
    leads || lag === null || peer.match_index === 0 ? unknown() : counted(lag, 'entry', 'entries'),
    isOwn || contact === undefined ? unknown() : `${duration(contact)} ago`,
    state ? [digest(state[0]), h('span.note', {}, ` at ${number(state[1])}`)] : unknown(),
  ];
}

function disk({ storage }) {
  if (!storage) return h('p.note', {}, 'This node has no data directory.');
  const parts = Object.entries(storage.parts);
  const used = parts.reduce((sum, [, part]) => sum + part.bytes, 0);
  return [
    h('p.note', {}, `${bytes(used)} used`, storage.free_bytes !== null && `, ${bytes(storage.free_bytes)} free`,
      `. Writes are refused with less than ${bytes(storage.wanted_bytes)} free.`),
    facts(parts.sort(([, a], [, b]) => b.bytes - a.bytes).map(([name, part]) => [
      capitalized(name).replace('_', '-'),
      h('span.usage', {}, bar([[part.bytes / Math.max(1, used), 'words']]), bytes(part.bytes)),
    ])),
  ];
}

/** A stale read will do, because this section has to work without a leader. */
async function lastBackup(signal) {
  try {
    const backup = await get('/cluster/v1/registers/last-backup', {}, signal, { 'X-Consistency': 'stale' });
    return facts([
      ['Taken', [moment(Date.parse(backup.created_at)), ' (', ago(backup.created_at), ')']], ['Size', bytes(backup.bytes)],
      ['Up to entry', number(backup.index)],
    ]);
  } catch (error) {
    return h('p.note', {}, {
      403: ['To see it, your key needs read in ', h('code', {}, '_registers/last-backup'), '.'],
      404: ['No backup is recorded. Make one with ', h('code', {}, 'mneme backup DIRECTORY --keep 7'), '.'],
    }[error.status] ?? error.message);
  }
}

const election = (entry) => [
  number(entry.term), `Node ${entry.leader_id}`, moment(Date.parse(entry.at)),
  entry.leaderless_ms === null ? unknown() : `about ${duration(Math.max(100, Math.round(entry.leaderless_ms / 100) * 100))}`,
];

export function clusterView(_, signal) {
  const [alerts, figures, room, hint] = [h('div.stack', { role: 'status' }), h('dl.tiles'), h('div'), h('p.note')];
  const backups = h('div');
  const members = table('Members', ['Node', 'Role', 'State', 'Address', 'Lag', 'Last heard', 'Digest'], []);
  const elections = table('Elections', ['Term', 'Leader', 'Since', 'Without leader'], []);
  const content = h('div.stack', { hidden: true }, figures, card('Members', members, hint),
    h('div.halves', {}, h('div.stack', {}, card('Newest verified backup', backups), card('Last elections', elections)),
      card('Disk', room)));
  let isPaused = false;
  const pause = button('Pause', () => {
    isPaused = !isPaused;
    pause.textContent = isPaused ? 'Resume' : 'Pause';
  });
  const show = (status) => {
    const found = warnings(status);
    update(alerts, found.length ? found.map((text) => h('p.notice.warn', {}, text))
      : h('p.notice.good', {}, `Node ${status.leader_id} leads the cluster “${status.cluster_id}”, and hears all its members.`));
    update(figures, tiles(status));
    update(members.querySelector('tbody'), status.peers.map((peer) => tableRow(member(peer, status))));
    update(hint, status.role !== 'leader' && 'Only the leader knows the lag of all members. Its console shows them.');
    update(elections.querySelector('tbody'), (status.elections ?? []).map((entry) => tableRow(election(entry))));
    update(room, disk(status));
    content.hidden = false;
  };
  repeat(pauseMilliseconds, signal, async () => {
    if (isPaused) return;
    try {
      show(await get('/cluster/v1/status', {}, AbortSignal.any([signal, AbortSignal.timeout(patienceMilliseconds)])));
    } catch (error) {
      update(alerts, h('p.notice.bad', {}, error.message, !content.hidden && ' Below is the last that it said.'));
    }
  });
  repeat(backupPauseMilliseconds, signal, async () => isPaused || update(backups, await lastBackup(signal)));
  return h('div.page', {}, heading('Cluster', 'As this node sees it, refreshed every second.', pause),
    h('div.stack', {}, alerts, content));
}
