// The section of approvals: writes that a policy holds back, and those that were decided.
import { get, memory as readMemory, optional, write } from './api.js';
import { comparison } from './comparison.js';
import { badge, button, empty, fill, h, heading, loader, memoryLink, pager, place, problem, segments, toast } from './dom.js';
import { agent, ago, counted, name, shortID, shown } from './format.js';
import { readHistory } from './history.js';
import { keepCurrent } from './live.js';

const pageRows = 20;
const states = [['pending', 'Waiting'], ['approved', 'Approved'], ['rejected', 'Rejected']];
const kinds = new Map([
  ['store', ['Store', 'accent']], ['update', ['Update', 'accent']], ['delete', ['Delete', 'bad']],
  ['promote', ['Promote', 'good']],
]);

/** Whether a change adds, alters or removes a request. */
export const concernsRequests = (change) => ['queued', 'voted', 'decided', 'erased'].includes(change.kind);

/** Resolves to what the node has done, in words. */
async function decide(action, verb) {
  const { body, isPending } = await write('POST', `/api/v1/pending/${encodeURIComponent(action.id)}/${verb}`);
  if (isPending) return `Your vote is counted: ${body.votes} of ${body.quorum}.`;
  return verb === 'approve' ? 'The request is approved and carried out.' : 'The request is rejected.';
}

async function request(action, signal, decided) {
  const isWaiting = action.status === 'pending';
  // A request to delete or promote has little more than an id, and whoever decides should see the text.
  const target = action.replaces ?? (action.memory_id && await optional(readMemory(action.memory_id, signal)));
  const isWrite = action.action_type === 'store' || action.action_type === 'update';
  const subject = isWrite ? action.payload : target ?? action.payload;
  // Only the whole memory tells whether a title is derived. If its history cannot be read either, the id names it.
  const stored = target ?? (action.memory_id && (await readHistory(action.memory_id, signal).catch(() => null))?.versions[0]);
  const memory = isWrite ? { ...stored, ...subject } : stored;
  const { title, label, path } = name(memory?.title) && name(memory.content) ? shown(memory) : { label: action.memory_id };
  const content = name(subject.content) ?? (!title && name(memory?.content));
  const id = target?.id ?? action.memory_id;
  const caption = title ?? (id ? `Memory ${shortID(id)}` : 'New memory');
  const isCompared = isWrite && action.replaces;
  const showsContent = content && (!isCompared || (!title && content === target.content));
  const said = h('div');
  const choice = (text, verb, kind) => button([text, h('span.unseen', {}, ` ${label}`)],
    () => decide(action, verb).then(decided, (error) => fill(said, problem(error))), kind);
  const voters = action.approvals.map((vote) => vote.agent_id);
  const details = ['tier', 'priority', 'tags', 'expires_at', 'to_namespace', 'supersedes', 'archive_reason', 'metadata']
    .filter((key) => action.payload[key] !== undefined).map((key) => `${key}: ${JSON.stringify(action.payload[key])}`);
  // Whoever approves a write must be able to see all that it stores.
  const hidesTitle = !title || path;
  if (isWrite && hidesTitle && subject.title && subject.title !== content) details.push(`title: ${JSON.stringify(subject.title)}`);
  return h('li.card', { 'data-id': action.id },
    h('p.meta', {}, badge(...kinds.get(action.action_type) ?? [action.action_type]),
      h('a', { href: place('namespaces', { name: action.namespace }) }, action.namespace),
      h('span', {}, 'asked by ', h('b', {}, agent(action.requested_by)), ' ', ago(action.requested_at))),
    h('h2', { dir: 'auto' }, target ? memoryLink(target.id, caption) : caption),
    showsContent && h('p.content', { dir: 'auto' }, content),
    isCompared && comparison(action.replaces, action.payload, ['Stored now', 'Requested']),
    details.length > 0 && h('details', {}, h('summary', {}, 'Other fields'), h('pre', {}, details.join('\n'))),
    isWaiting && action.memory_id && !target && h('p.notice.warn', {}, 'This memory is gone, or hidden from your key.'),
    voters.length > 0 && h('p.note', {}, `${counted(voters.length, 'vote')}: ${voters.join(', ')}`), said,
    isWaiting ? h('div.actions', {}, choice('Reject', 'reject'), choice('Approve', 'approve', '.primary'))
      : h('p.note', {}, `${new Map(states).get(action.status)} by `, h('b', {}, agent(action.decided_by)), ' ',
        ago(action.decided_at)));
}

export function approvalsView(parameters, signal) {
  let status = new Map(states).has(parameters.status) ? parameters.status : 'pending';
  const list = h('div', { tabindex: -1 });
  let shownCursors;
  const show = loader(list, signal, async (asking, cursors) => {
    shownCursors = cursors;
    const page = await get('/api/v1/pending', { status, limit: pageRows, cursor: cursors.at(-1) }, asking);
    const turn = (next) => show(next).then(() => list.focus());
    const decided = (words) => {
      toast(words);
      turn(cursors);
    };
    const cards = await Promise.all(page.pending.map((action) => request(action, asking, decided)));
    return [
      cards.length ? h('ul.stack', {}, cards) : h('div.card', {}, empty(
        status === 'pending' ? 'Nothing waits for approval' : `Nothing was ${status}`,
        'Requests come from namespaces whose policy asks for approval.')),
      pager(cursors, page.next, turn),
    ];
  });
  const choose = (next) => {
    status = next;
    history.replaceState(null, '', place('approvals', { status }));
    show(['']);
  };
  show(['']);
  // Any write may change the text that a request would replace.
  keepCurrent(list, signal, () => true, () => show.content(shownCursors));
  return h('div.page.slim', {},
    heading('Approvals', 'Writes that a policy holds back until somebody decides.', segments('State', states, status, choose)),
    list);
}
