// Creates, edits, corrects, forgets and deletes memories. No edit or delete replaces a state that the visitor has not seen.
import { get, memory as readMemory, memoryPath, optional, write } from './api.js';
import { conflict } from './conflict.js';
import { button, field, formDialog, h, select, toast } from './dom.js';
import { agent, ago, shown } from './format.js';

const labels = { title: 'Title', content: 'Content', namespace: 'Namespace', tags: 'Tags', tier: 'Tier', priority: 'Priority' };
const tiers = [['short', 'Short: hours'], ['mid', 'Mid: days'], ['long', 'Long: no end']];
export const waitsForApproval = 'The policy of this namespace asks for approval. Your request waits under Approvals.';

/** Without `derived_title`, a derived title shows once the text differs, so the editor has to offer it. */
const editedTitle = (memory) => (memory.metadata?.derived_title ? shown(memory).ownTitle ?? '' : memory.title);

/** The fields as their controls would hold them, which changes line ends. So a field that nobody touches is not sent. */
const texts = (memory) => ({
  title: editedTitle(memory).replace(/[\r\n]/g, ''), content: memory.content.replace(/\r\n?/g, '\n'),
  namespace: memory.namespace, tags: memory.tags.join(', '), tier: memory.tier, priority: String(memory.priority),
});

/** Commas separate tags, but for those inside a tag that the memory has already. */
function parsedTags(text, known) {
  const kept = known.filter((tag) => tag.includes(',') && text.includes(tag));
  const rest = kept.reduce((left, tag) => left.replace(tag, ''), text);
  return [...new Set([...kept, ...rest.split(',').map((tag) => tag.trim()).filter(Boolean)])];
}

function body(typed, names, knownTags = []) {
  const values = { ...typed, tags: parsedTags(typed.tags, knownTags), priority: Number(typed.priority) };
  return Object.fromEntries(names.map((name) => [name, values[name]]));
}

const confirmDiscard = () => window.confirm('Discard what you have typed?');

function form(memory) {
  const controls = {
    title: h('input', { required: true, dir: 'auto' }), content: h('textarea', { required: true, rows: 9, dir: 'auto' }),
    namespace: h('input', { required: true, spellcheck: 'false' }), tags: h('input'), tier: select(tiers),
    priority: h('input', { type: 'number', min: 1, max: 10, required: true }),
  };
  const labelled = (name, hint) => field(labels[name], controls[name], hint);
  const read = () => Object.fromEntries(Object.entries(controls).map(([name, control]) => [name, control.value]));
  const set = (values) => Object.entries(values).forEach(([name, value]) => { controls[name].value = value; });
  const first = texts(memory);
  set(first);
  const isUntitled = Boolean(memory.id) && !first.title;
  controls.title.required = !isUntitled;
  // The store never lowers a tier.
  const rank = memory.id ? tiers.findIndex(([tier]) => tier === memory.tier) : 0;
  for (const option of [...controls.tier.options].slice(0, rank)) option.disabled = true;
  const content = [
    labelled('title', isUntitled && 'Optional. Until you give one, the stored title keeps the start of the first text.'),
    labelled('content'),
    h('div.columns', {}, labelled('namespace'), labelled('tags', 'Separated by commas'), labelled('tier'),
      labelled('priority', 'From 1 to 10')),
  ];
  const mayClose = () => Object.entries(read()).every(([name, text]) => text === first[name]) || confirmDiscard();
  return { content, read, set, mayClose, controls };
}

/** Storing a title again replaces its memory, which somebody who asks for a new one does not expect. */
async function refuseTakenTitle(typed) {
  const [title, namespace] = [typed.title.trim().normalize(), typed.namespace.trim()];
  const found = await optional(get('/api/v1/search', { q: title, namespace, limit: 200 }));
  if (found?.results.some((memory) => memory.title.normalize() === title)) {
    throw new Error(`${namespace} has a memory with this title. Choose another title, or edit that memory.`);
  }
}

/** `done(id)` is called with the new memory, unless that waits for approval. */
export function createMemory(namespace, done) {
  const blank = { title: '', content: '', namespace: namespace || 'global', tags: [], tier: 'long', priority: 5 };
  const { content, read, mayClose } = form(blank);
  const submit = async () => {
    await refuseTakenTitle(read());
    const answer = await write('POST', '/api/v1/memories', { body: { ...body(read(), Object.keys(labels)), source: 'user' } });
    toast(answer.isPending ? waitsForApproval : 'The memory is stored.');
    if (!answer.isPending) done(answer.body.id);
  };
  formDialog({ title: 'New memory', content, action: 'Store', submit, mayClose, kind: '.wide' });
}

/** `settle(texts, saves)` gets what the visitor has chosen. */
function conflictDialog(base, mine, current, settle) {
  const { element, merged } = conflict(labels, texts(base), mine, texts(current));
  const writer = agent(current.metadata?.updated_by) ?? agent(current.metadata?.agent_id);
  const goOn = () => {
    if (!shown.querySelector('form').reportValidity()) return;
    shown.close();
    settle(merged(), false);
  };
  const shown = formDialog({
    title: 'This memory was changed while you edited it', action: 'Save what is chosen', kind: '.wider',
    content: [
      h('p.note', {}, 'It was changed ', ago(current.updated_at), writer && ['; its text is by ', h('b', {}, writer)],
        '. Nothing of yours is saved yet.'),
      element,
    ],
    submit: () => {
      shown.close();
      settle(merged(), true);
    },
  });
  shown.querySelector('.actions').lastChild.before(button('Go on editing', goOn));
}

export function editMemory(memory, done) {
  let base = memory;
  const { content, read, set, mayClose, controls } = form(memory);
  const submit = async () => {
    const [typed, before] = [read(), texts(base)];
    const names = Object.keys(labels).filter((name) => typed[name] !== before[name]);
    let answer;
    try {
      if (names.length) answer = await write('PUT', memoryPath(base.id), { body: body(typed, names, base.tags), version: base.version });
    } catch (error) {
      if (!error.body?.current) throw error;
      conflictDialog(base, typed, error.body.current, (chosen, saves) => {
        base = { ...error.body.current, version: error.version };
        set(chosen);
        controls.title.required = Boolean(editedTitle(base));
        if (saves) controls.title.form.requestSubmit();
        else controls.content.focus();
      });
      return false;
    }
    toast(answer?.isPending ? waitsForApproval : answer ? 'The memory is saved.' : 'Nothing was changed.');
    return done(base.id);
  };
  const signed = memory.attested
    && h('p.notice.warn', {}, 'A change of title, content, namespace or tags ends the signature of this memory.');
  formDialog({ title: 'Edit memory', content: [signed, content], action: 'Save', submit, mayClose, kind: '.wide' });
}

/** `done(id)` is called with the correction, or with the old memory while that waits for approval. */
export function correctMemory(memory, done) {
  const input = h('textarea', { required: true, rows: 9, dir: 'auto' });
  const first = texts(memory).content;
  input.value = first;
  const submit = async () => {
    if (input.value.trim() === first.trim()) throw new Error('This is still the old text. Change it, or cancel.');
    const options = { body: { content: input.value, source: 'user' } };
    const answer = await write('POST', `${memoryPath(memory.id, 'v2')}/correct`, options).catch((error) => {
      // Somebody else has corrected or removed it.
      if (error.status === 409 || error.status === 404) done(memory.id);
      throw error;
    });
    toast(answer.isPending ? waitsForApproval : 'The memory is corrected.');
    done(answer.isPending ? memory.id : answer.body.id);
  };
  const mayClose = () => input.value === first || confirmDiscard();
  const content = field('New text', input,
    'Write the complete statement. Recall then puts it first, and marks the old text as outdated.');
  formDialog({ title: 'Correct memory', content, action: 'Correct', submit, mayClose, kind: '.wide' });
}

function adviceForRemoval(memory) {
  const { path } = shown(memory);
  return path && h('p.notice.warn', {}, 'The text is from ', h('code', {}, path), ', and returns with the next ',
    h('code', {}, 'mneme mine'), ' unless you edit that file.');
}

/** Names the texts that a correction has replaced, and what its removal does to them. */
function earlierTexts(memory, consequence) {
  const element = h('div');
  const replaces = (link) => link.relation === 'supersedes' && link.source_id === memory.id
    && !(Date.parse(link.valid_until) <= Date.now());
  for (const link of memory.superseded_by ? [] : (memory.links ?? []).filter(replaces)) {
    const show = (earlier) => element.append(h('p.notice.warn', {}, 'This is a correction. The text that it replaced, ',
      h('b', { dir: 'auto' }, earlier ? shown(earlier).label : link.target_id), ', ', consequence));
    optional(readMemory(link.target_id)).then(show, () => show(undefined));
  }
  return element;
}

export function forgetMemory(memory, done) {
  const submit = async () => {
    const answer = await write('POST', '/api/v1/archive', { body: { ids: [memory.id], reason: 'forget' } });
    done(memory.id);
    if (!answer.body.count) throw new Error('This memory was removed since you opened it. Cancel, and look at it again.');
    toast('The memory is forgotten. To get it back, choose Restore here or under Archive.');
  };
  const content = [
    h('p', {}, h('b', { dir: 'auto' }, shown(memory).label),
      ' will no longer appear in results. It goes to the archive, from which you can restore it.'),
    adviceForRemoval(memory), earlierTexts(memory, 'is forgotten with it. Delete takes back only the correction.'),
  ];
  formDialog({ title: 'Forget this memory?', content, action: 'Forget', submit });
}

export function deleteMemory(memory, done) {
  const submit = async () => {
    const answer = await write('DELETE', memoryPath(memory.id), { version: memory.version }).catch((error) => {
      if (!error.body?.current) throw error;
      done(memory.id);
      throw new Error('This memory was changed since you opened it, so it was not deleted. Cancel, and look at it again.');
    });
    toast(answer.isPending ? waitsForApproval : 'The memory is deleted.');
    done(memory.id);
  };
  const content = [
    h('p', {}, h('b', { dir: 'auto' }, shown(memory).label),
      ' and its links will be deleted. You can restore the memory from its history.'),
    adviceForRemoval(memory), earlierTexts(memory, 'is then current again, unless it has another correction.'),
  ];
  formDialog({ title: 'Delete this memory?', content, action: 'Delete', submit, isDangerous: true });
}
