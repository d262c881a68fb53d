// Who the page acts as: the agent of a key, or, on a node without keys, a name that the visitor chooses.
import { caller, claimedName, key, whoIs } from './api.js';
import { button, facts, field, fill, formDialog, h, heading, problem } from './dom.js';
import { ago } from './format.js';

const nameDefault = 'console';

/** Asks the node who `secret` is, and keeps the secret if the node takes it. */
export async function signIn(secret) {
  // Anything else could not stand in a header.
  if (!/^[ -~]*$/.test(secret)) throw new Error('A key has only ASCII characters. Copy it again.');
  Object.assign(caller, { agent: null, grants: null });
  const found = await whoIs(secret);
  key.set(secret);
  Object.assign(caller, found.id
    ? { agent: found.agent_id, grants: found.grants, expiresAt: found.expires_at }
    : { agent: claimedName.get() || nameDefault });
}

const keyInput = (attributes) => h('input', { type: 'password', autocomplete: 'off', ...attributes });

/** What stands in place of every section while the node wants a key. `reason` says why the last one did not do. */
export function signInView(reason, done) {
  const [input, said] = [keyInput({ required: true, 'data-first': true }), h('div', {}, reason && problem(reason))];
  const onsubmit = (event) => {
    event.preventDefault();
    signIn(input.value.trim()).then(done, (error) => fill(said, problem(error)));
  };
  return h('form.card.gate', { onsubmit },
    heading('Sign in', 'This node serves nobody without a key. The key stays in this tab until you close it.'),
    field('API key', input), said, h('button.primary', { type: 'submit' }, 'Sign in'),
    h('p.note', {}, 'An administrator makes one with ', h('code', {}, 'mneme keys create'), '. If ',
      h('code', {}, 'mneme console'), ' serves this page, open the whole address that it has printed.'));
}

/** Shows the visitor's rights, and lets them take another name or key. */
export function identityDialog(done) {
  const secret = keyInput();
  const name = h('input', { value: caller.agent, required: true, maxlength: 128, spellcheck: 'false' });
  const signOut = () => {
    key.set('');
    element.close();
    done();
  };
  const content = [
    caller.grants
      ? facts([
        ['Agent', caller.agent], ['Key ends', caller.expiresAt ? ago(caller.expiresAt) : 'never'],
        ['Rights', caller.grants.map((grant) => h('div', {}, `${grant.may.join(', ')} in `, h('code', {}, grant.in)))],
      ])
      : field('Your name', name, 'It is noted as the author of what you write and approve. Nothing proves it.'),
    field(key.get() ? 'Another API key' : 'API key', secret, 'Leave it empty to go on as you are.'),
    key.get() && h('p', {}, button('Sign out', signOut)),
  ];
  const submit = async () => {
    if (!caller.grants) {
      if (!/^[\w:@./-]+$/.test(name.value.trim())) throw new Error('A name has only A–Z, digits and _ - : @ . /');
      claimedName.set(name.value.trim());
    }
    const before = { ...caller };
    await signIn(secret.value.trim() || key.get()).catch((error) => {
      Object.assign(caller, before);
      throw error;
    });
    done();
  };
  const element = formDialog({ title: 'Who you are', content, action: 'Save', submit });
}
