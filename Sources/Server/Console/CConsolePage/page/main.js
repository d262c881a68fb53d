// Starts the page, and shows the section that the address names.
//
// A section is a function of its parameters and of a signal that is aborted when the visitor leaves it. It returns its
// elements at once, and fills them as answers arrive.
import { agentsView } from './agents.js';
import { caller, events, get, key, theme } from './api.js';
import { approvalsView, concernsRequests } from './approvals.js';
import { archiveView } from './archive.js';
import { clusterView } from './cluster.js';
import { button, dialog, facts, fill, h, heading, memoryLink, problem, repeat, update } from './dom.js';
import { shown } from './format.js';
import { graphView } from './graph.js';
import { leasesView } from './leases.js';
import { afterChanges, follow } from './live.js';
import { memoriesView } from './memories.js';
import { namespacesView } from './namespaces.js';
import { recordsView } from './records.js';
import { identityDialog, signIn, signInView } from './session.js';

const sections = new Map([
  ['memories', memoriesView], ['archive', archiveView], ['records', recordsView], ['graph', graphView],
  ['namespaces', namespacesView], ['approvals', approvalsView], ['agents', agentsView], ['leases', leasesView],
  ['cluster', clusterView],
]);
const themes = ['auto', 'light', 'dark'];
const waitingShownMax = 20;
const byID = (id) => document.getElementById(id);
const main = byID('main');
let visit = new AbortController();
let session = new AbortController();
let isSignedIn = false;

function show(title, view) {
  visit.abort();
  visit = new AbortController();
  document.title = `${title} · Mneme`;
  fill(main, view(visit.signal));
  window.scrollTo(0, 0);
  (main.querySelector('[data-first]') ?? main).focus({ preventScroll: true });
}

function route() {
  // `mneme console` hands over its secret this way. It leaves the address at once, so that it is not passed on with it.
  // Elsewhere no link may choose whom the visitor acts as.
  if (location.hash.startsWith('#key=') && location.hostname === '127.0.0.1') {
    key.set(location.hash.slice('#key='.length));
    history.replaceState(null, '', '#/memories');
    return start();
  }
  if (!isSignedIn) return start();
  const [, asked, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash);
  const name = sections.has(asked) ? asked : 'memories';
  for (const link of document.querySelectorAll('.top nav a')) {
    link.setAttribute('aria-current', link.hash === `#/${name}` ? 'page' : 'false');
  }
  const parameters = Object.fromEntries(new URLSearchParams(query));
  return show(name[0].toUpperCase() + name.slice(1), (signal) => sections.get(name)(parameters, signal));
}

/**
 * Shows the warning of a write, and the copies that a correction has left, until they are dismissed or until the next
 * write. An erasure's dialog shows its own.
 */
function showWarning({ warning, erasure, related = [] }) {
  const dismiss = () => {
    fill(byID('warning'));
    main.focus({ preventScroll: true });
  };
  const lines = [
    warning && !erasure && h('p', {}, `Warning: ${warning}`),
    ...related.map((copy) =>
      h('p', {}, 'This resembles the old text, and is still current: ', memoryLink(copy.id, shown(copy).label))),
  ];
  fill(byID('warning'), lines.some(Boolean)
    && h('div.notice.warn.heading.unbroken', {}, h('div', {}, lines), button('Dismiss', dismiss)));
}

async function start() {
  fill(byID('warning'));
  isSignedIn = false;
  session.abort();
  showInterruption(false);
  const { signal } = (session = new AbortController());
  byID('identity').hidden = byID('waiting').hidden = true;
  try {
    await signIn(key.get());
  } catch (error) {
    if (error.status === 401 || error.status === undefined) {
      return show('Sign in', () => signInView(key.get() && error, start));
    }
    return show('No answer', () => h('div.card.gate', {},
      heading('The console cannot start'), problem(error), button('Try again', start)));
  }
  isSignedIn = true;
  fill(byID('identity'), h('span.unseen', {}, 'Acting as '), caller.agent).hidden = false;
  countWaiting();
  if (!signal.aborted) follow(signal, showInterruption);
  return route();
}

function showInterruption(isInterrupted) {
  update(byID('interrupted'), isInterrupted && h('p.notice.warn', {}, 'Live updates are interrupted. Reconnecting…'));
}

async function countWaiting() {
  if (!isSignedIn) return;
  // The count is a hint. Why it is missing, the section of approvals will say.
  const { count } = await get('/api/v1/pending', { status: 'pending', limit: waitingShownMax + 1 }).catch(() => ({}));
  const text = count > waitingShownMax ? `${waitingShownMax}+` : count;
  fill(byID('waiting'), text, h('span.unseen', {}, ' waiting')).hidden = !count;
}

function useTheme(name) {
  theme.set(name);
  document.documentElement.dataset.theme = name;
  byID('theme').textContent = `Theme: ${name}`;
}

function showShortcuts() {
  const keys = [
    ['/', 'Go to the search field'], ['↓ ↑', 'Move through results, or through the tree'],
    ['→ ←', 'Open or close a branch; move along the time line'], ['Enter', 'Open what has the focus'],
    ['Ctrl Enter', 'Save a form'], ['Esc', 'Close a dialog; go back to the search field'],
  ];
  const element = dialog('Shortcuts', [
    facts(keys.map(([names, text]) => [names.split(' ').map((name) => h('kbd', {}, name)), text])),
    h('div.actions', {}, button('Close', () => element.close())),
  ]);
}

document.addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.metaKey || event.target.closest('input, textarea, select, dialog')) return;
  event.preventDefault();
  const input = main.querySelector('input[type=search]');
  if (input?.offsetParent) input.focus();
  else location.hash = '#/memories';
});
events.addEventListener('changed', countWaiting);
events.addEventListener('changed', (event) => showWarning(event.detail));
events.addEventListener('refused', () => isSignedIn && start());
window.addEventListener('hashchange', route);
byID('skip').addEventListener('click', () => main.focus());
byID('help').addEventListener('click', showShortcuts);
byID('identity').addEventListener('click', () => identityDialog(start));
byID('theme').addEventListener('click', () => useTheme(themes[(themes.indexOf(theme.get()) + 1) % themes.length]));
useTheme(themes.includes(theme.get()) ? theme.get() : themes[0]);
route();
// Polling keeps the count current where the stream is refused.
repeat(15_000, new AbortController().signal, countWaiting);
afterChanges(new AbortController().signal, concernsRequests, countWaiting);
