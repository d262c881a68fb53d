// The policy of a namespace: reading it, saying it in words, and changing it.
import { get, memory as readMemory, optional, write } from './api.js';
import { facts, field, formDialog, h, select, toast } from './dom.js';
import { counted } from './format.js';

const levels = [['any', 'Anybody'], ['registered', 'Registered agents'], ['owner', 'The owner'], ['approve', 'After approval']];
const actions = [['write', 'Write'], ['promote', 'Promote'], ['delete', 'Delete']];
const approvers = [['human', 'Anybody but the requester'], ['agent', 'One named agent'], ['consensus', 'A number of votes']];

/** Resolves to a namespace's own `policy`, which is null if it has none, and to the `subtrees` whose policies hold there. */
export async function readPolicies(namespace, signal) {
  const standard = await optional(get('/api/v1/namespaces', { namespace }, signal));
  // The route shows a default where no policy is set. Only the standard's memory tells the two apart.
  const memory = standard?.standard_id && await optional(readMemory(standard.standard_id, signal));
  return { policy: memory?.metadata?.governance ? standard.governance : null, subtrees: standard?.subtree_policies ?? [] };
}

export const needsApproval = (policy) => actions.some(([action]) => policy[action] === 'approve');

export function policyFacts(policy) {
  const { agent, consensus } = policy.approver;
  const approver = agent ?? (consensus ? `${counted(consensus, 'vote')} of registered agents` : approvers[0][1]);
  return facts([
    ...actions.map(([action, label]) => [label, new Map(levels).get(policy[action])]),
    ['Approver', needsApproval(policy) && approver], ['Signature', policy.attested && 'Required'],
  ]);
}

/** `policy` is null for a namespace that has none yet. */
export function editPolicy(namespace, policy, done) {
  const before = policy ?? { write: 'any', promote: 'any', delete: 'any', approver: 'human' };
  const choices = actions.map(([action]) => select(levels, before[action]));
  const agent = h('input', { value: before.approver.agent, required: true, spellcheck: 'false' });
  const votes = h('input', { type: 'number', min: 1, value: before.approver.consensus ?? 2, required: true });
  const attested = h('input', { type: 'checkbox', checked: before.attested });
  const [agentField, votesField] = [field('Agent', agent), field('Votes', votes)];
  const showKind = () => {
    agentField.hidden = agent.disabled = kind.value !== 'agent';
    votesField.hidden = votes.disabled = kind.value !== 'consensus';
  };
  const kind = select(approvers, before.approver === 'human' ? 'human' : Object.keys(before.approver)[0], { onchange: showKind });
  showKind();
  const submit = async () => {
    const governance = {
      ...Object.fromEntries(actions.map(([action], index) => [action, choices[index].value])),
      approver: { human: 'human', agent: { agent: agent.value.trim() }, consensus: { consensus: Number(votes.value) } }[kind.value],
      attested: attested.checked,
    };
    await write('POST', '/api/v1/namespaces', { body: { namespace, governance } });
    toast('The policy is saved.');
    done();
  };
  const content = [
    h('div.columns', {}, actions.map(([, label], index) => field(label, choices[index]))),
    h('div.columns', {}, field('Approver', kind), agentField, votesField),
    h('label.check', {}, attested, 'Take signed memories only'),
  ];
  formDialog({ title: `Policy of ${namespace}`, content, action: 'Save', submit, kind: '.wide' });
}
