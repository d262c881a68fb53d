// Finds memories while somebody types, and lists all of them by pages while nothing is typed.
import { get, memoryWithCorrection, recall } from './api.js';
import { badge, empty, fill, h, loader, pager, segments, select, update } from './dom.js';
import { agent, ago, counted, expiry, outdated, shortened, shown, total } from './format.js';
import { afterChanges, concernsCorrections, keepCurrent } from './live.js';
import { markdown, splitFrontMatter } from './markdown.js';
import { scoreLine } from './score.js';

const pageRows = 25;
const excerptCharacters = 200;
/** The reranker takes longer than a key, so it is asked when the typing has paused for so long. */
const pauseMilliseconds = 400;
const modes = [['recall', 'Recall'], ['search', 'Search']];
const tiers = [['', 'Any tier'], ['short', 'Short'], ['mid', 'Mid'], ['long', 'Long']];
const orders = [['', 'Newest'], ['expiry', 'Expiring'], ['priority', 'Priority']];
const tagsShown = 4;

/** Matches an agent with or without the suffix of a process, as `author` does in a list. */
const writtenBy = (name) => ({ $or: [{ agent_id: name }, { agent_id: { $gte: `${name}:pid-`, $lt: `${name}:pid.` } }] });

/**
 * Resolves to `{memories, summary}`, and for a list also `next`. `searched` keeps the last search that found something:
 * one for a common word ranks all its memories, and would be repeated for each letter of the next word.
 */
async function ask(state, cursor, searched, rerank, signal) {
  const text = state.q.trim();
  const namespace = state.namespace.trim() || undefined;
  const [author, tags] = [state.agent.trim() || undefined, state.tag.trim() || undefined];
  const filters = { namespace, subtree: namespace && true, tier: state.tier || undefined, tags, limit: pageRows };
  if (!text) {
    const order = state.order || 'updated';
    const page = await get('/api/v1/memories', { ...filters, author, order, total: true, cursor }, signal);
    const noun = page.total === 1 ? 'memory' : 'memories';
    return { ...page, summary: `${total(page)} ${noun}${order === 'expiry' ? ' with an expiry' : ''}` };
  }
  const filter = author && writtenBy(author);
  const found = (count) => (count === pageRows ? `The best ${count}` : counted(count, 'result'));
  if (state.mode === 'recall') {
    const fields = { ...filters, filter, context: text, rerank, snippet: true };
    const { memories, mode, reranked } = await recall(fields, signal);
    const by = (mode.startsWith('hybrid') ? 'words and meaning' : 'words') + (mode.endsWith('+rerank') ? ', reranked' : '');
    return { memories, summary: `${found(memories.length)} by ${by}`, isReranked: reranked !== undefined };
  }
  const search = async (q) => {
    const question = JSON.stringify([filters, author, q]);
    if (searched.question === question) return searched.results;
    const { results } = await get('/api/v1/search', { ...filters, filter: JSON.stringify(filter), q }, signal);
    if (results.length) Object.assign(searched, { question, results });
    return results;
  };
  let memories = await search(text);
  // The index knows whole words only, so one that is still being typed would empty the list.
  const finished = /^(.*\S)\s+\S+$/s.exec(state.q)?.[1];
  if (memories.length || !finished) return { memories, summary: `${found(memories.length)} with all words` };
  memories = await search(finished.trim());
  return { memories, summary: `None with all words. ${found(memories.length)} without the last one` };
}

/** Matches the typed words where a word of a text begins. Null if nothing is worth marking. */
function wordPattern(question) {
  const words = (question.match(/[\p{L}\p{N}]{3,}/gu) ?? [])
    .filter((word) => !/^(the|and|for|are|was|who|how|why|what|when|does|our|with)$/i.test(word)).slice(0, 16);
  return words.length ? new RegExp(`(?<![\\p{L}\\p{N}])(${words.join('|')})`, 'iu') : null;
}

const marked = (text, pattern) =>
  (pattern ? text.split(pattern).map((piece, index) => (index % 2 ? h('mark', {}, piece) : piece)) : text);

/** The beginning of a text, or the part of it in which the first typed word stands. */
function excerpt(content, pattern) {
  const first = pattern ? content.search(pattern) : 0;
  const start = first > excerptCharacters / 2 ? content.indexOf(' ', first - 40) + 1 : 0;
  const from = (at) => shortened(markdown(content.slice(at, at + 3 * excerptCharacters)).textContent.trim(), excerptCharacters);
  return start && start <= first ? `… ${from(start)}` : from(0);
}

/** The part of a recalled memory that best matches the question, as far as it lies in `body`. */
function partInBody({ content, snippet }, body) {
  const part = snippet?.trim() ?? '';
  if (body.includes(part) || !content.includes(part)) return part;
  return part.slice(content.length - body.length - content.indexOf(part)).trim();
}

function passage(content, part) {
  const text = markdown(part).textContent.trim();
  return `${content.trim().startsWith(part) ? '' : '… '}${text}${content.trim().endsWith(part) ? '' : ' …'}`;
}

/**
 * Marks the corrected memories of a list or a search, for which only recall has a field. Each costs a request, so
 * `check()` asks for one row at a time, and keeps the answer until a change concerns it.
 */
function corrections(results, signal) {
  const [known, asked] = [new Map(), new Set()];
  let isRunning = false;
  const marks = () => [...results.querySelectorAll('[data-corrected]')];
  const unasked = () => marks().map((mark) => mark.dataset.corrected).find((id) => !asked.has(id));
  const check = async () => {
    if (isRunning) return;
    isRunning = true;
    for (let id; !signal.aborted && (id = unasked());) {
      asked.add(id);
      try {
        known.set(id, outdated(await memoryWithCorrection(id, signal)));
      } catch (error) {
        if (error.status === 403 || error.status === 404) continue;
        // The next check asks again.
        asked.delete(id);
        break;
      }
      for (const mark of marks()) update(mark, known.get(mark.dataset.corrected));
    }
    isRunning = false;
  };
  afterChanges(signal, concernsCorrections, () => {
    asked.clear();
    return check();
  });
  const mark = (memory) => (memory.explain ? h('span.badge.warn.outdated', {}, outdated(memory))
    : h('span.badge.warn.outdated', { 'data-corrected': memory.id }, known.get(memory.id)));
  return { mark, check };
}

function row(memory, mark, pattern, href, onclick) {
  const { title } = shown(memory);
  const { body } = splitFrontMatter(memory);
  const part = partInBody(memory, body);
  return h('li', {}, h('a.row', { href, onclick, 'data-id': memory.id },
    title && h('span.title', { dir: 'auto' }, marked(shortened(title, excerptCharacters), pattern)),
    part
      ? h('span.excerpt.passage', { dir: 'auto' }, marked(passage(body, part), pattern))
      : h('span.excerpt', { dir: 'auto' }, marked(excerpt(body, pattern), pattern)),
    h('span.meta', {}, mark, memory.priority === 10 && badge('pinned', 'good'), badge(memory.namespace),
      h('span', {}, agent(memory.metadata?.agent_id)), ago(memory.updated_at),
      h('span', {}, memory.tier), expiry(memory.expires_at),
      memory.tags.slice(0, tagsShown).map((tag) => h('span.tag', { dir: 'auto' }, `#${shortened(tag, 30)}`)),
      memory.tags.length > tagsShown && h('span', {}, `+${memory.tags.length - tagsShown}`)),
    memory.explain && scoreLine(memory)));
}

function nothing(state, isFirstPage) {
  if (state.q.trim()) return empty('Nothing found', 'Words are matched whole. Finish the word, or try another.');
  if (!isFirstPage) return empty('No more memories');
  if (state.namespace || state.tier || state.agent || state.tag || state.order === 'expiry') {
    return empty('No memories here', 'Names and tags are matched whole. A namespace includes all below it.');
  }
  return empty('No memories yet', 'Ask your agent to remember something, or run ',
    h('code', {}, 'mneme remember "Some fact"'));
}

/** Lets the arrows move between the search field and the rows. */
function moveFocus(event, input, results) {
  const stops = [input, ...results.querySelectorAll('a.row')];
  const at = stops.indexOf(event.target);
  if (at < 0 || event.isComposing) return;
  if (event.key === 'Enter' && at === 0) return stops[1]?.click();
  const target = { ArrowDown: stops[at + 1], ArrowUp: stops[at - 1], Escape: at > 0 && input }[event.key];
  if (!target) return;
  event.preventDefault();
  target.focus();
}

function controls(state, change) {
  const input = h('input.query', {
    type: 'search', value: state.q, placeholder: 'Ask a question, or type some words', 'aria-label': 'Find memories',
    autocomplete: 'off', maxlength: 2000, dir: 'auto', oninput: () => change({ q: input.value }),
  });
  const named = (name, label) => h('input', {
    value: state[name], placeholder: `Any ${name}`, 'aria-label': label, autocomplete: 'off', spellcheck: 'false',
    oninput: (event) => change({ [name]: event.target.value }),
  });
  const tier = select(tiers, state.tier, { 'aria-label': 'Tier', onchange: () => change({ tier: tier.value }) });
  const order = select(orders, state.order, { 'aria-label': 'Order', onchange: () => change({ order: order.value }) });
  // Results are always in the order of their scores.
  const lockOrder = () => { order.disabled = Boolean(input.value.trim()); };
  input.addEventListener('input', lockOrder);
  lockOrder();
  const form = h('div.controls', { role: 'search' }, input,
    h('div.filters', {}, segments('Way to find', modes, state.mode, (mode) => change({ mode })), order, tier),
    h('div.filters', {}, named('namespace', 'Namespace'), named('agent', 'Agent'), named('tag', 'Tag')));
  return { input, form };
}

/**
 * `href(memory, state)` is where a row leads; `onopen(memory)`, if given, is called in place of following it.
 * `onchange()` is called when `state` has changed. `refresh` asks again, and `choose` marks a row.
 */
export function finder(parameters, signal, { href, onopen, onchange }) {
  const state = {
    q: parameters.q ?? '', namespace: parameters.namespace ?? '', tier: parameters.tier ?? '',
    agent: parameters.agent ?? '', tag: parameters.tag ?? '', order: new Map(orders).has(parameters.order) ? parameters.order : '',
    mode: parameters.mode === 'search' ? 'search' : 'recall',
  };
  const [results, summary] = [h('div.results', { tabindex: -1 }), h('p.summary', { role: 'status' })];
  let [cursors, chosenID, searched, nodeReranks] = [[''], null, {}, false];
  const corrected = corrections(results, signal);
  const mark = (element) => {
    for (const link of element.querySelectorAll('a.row')) link.ariaCurrent = String(link.dataset.id === chosenID);
    return element;
  };
  const turn = async (next) => {
    cursors = next;
    await refresh();
    (results.querySelector('a.row') ?? results).focus();
  };
  const open = (memory) => (event) => {
    if (!onopen || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    onopen(memory);
  };
  const refresh = loader(results, signal, async (asking, isTyping, isLive) => {
    if (!isTyping) searched = {};
    const isDraft = isTyping && nodeReranks && state.mode === 'recall';
    const answer = await ask({ ...state }, cursors.at(-1), searched, isDraft ? false : undefined, asking).catch((error) => {
      if (!asking.aborted) fill(summary);
      throw error;
    });
    if (asking.aborted) return null;
    nodeReranks ||= Boolean(answer.isReranked);
    // Rows are not reordered under somebody who has gone on to them.
    if (isDraft) setTimeout(() => !asking.aborted && document.activeElement === input && refresh(), pauseMilliseconds);
    const pattern = wordPattern(state.q);
    const rows = answer.memories.map((memory) => row(memory, corrected.mark(memory), pattern, href(memory, state), open(memory)));
    setTimeout(() => asking.aborted || corrected.check(), isTyping ? pauseMilliseconds : 0);
    update(summary, answer.summary);
    results.dataset.query = state.q;
    if (!isLive) results.scrollTop = 0;
    return [rows.length ? mark(h('ul', {}, rows)) : nothing(state, cursors.length === 1), pager(cursors, answer.next, turn)];
  });
  const { input, form } = controls(state, (changes) => {
    Object.assign(state, changes);
    cursors = [''];
    refresh(Boolean(changes.q));
    onchange?.();
  });
  refresh();
  // Ranking is expensive, so results are reloaded only if one of them has changed.
  const concerns = (change) => !change.kind.startsWith('record')
    && (!state.q.trim() || [change.id, change.target_id].some((id) => id && results.querySelector(`[data-id="${CSS.escape(id)}"]`)));
  keepCurrent(results, signal, concerns, () => refresh.content(false, true));
  const onkeydown = (event) => moveFocus(event, input, results);
  const choose = (id) => {
    chosenID = id;
    mark(results);
  };
  return { element: h('div.finder', { onkeydown }, form, summary, results), input, state, refresh, choose };
}
