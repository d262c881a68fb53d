// @ts-check
// Follows the node's change stream, and reloads the parts of the page that a change concerns.
import { events, stream } from './api.js';
import { fill, problem } from './dom.js';

/** @typedef {{kind: string, id: string, namespace: string | null, key?: string, relation?: string}} Change */

/** The node sends its position every 10 seconds, so a silence this long means a broken connection. */
const silenceMillisecondsMax = 45 * 1000;
const backoffMillisecondsMax = 15 * 1000;
/** The shortest interval between two reloads of one element. */
const reloadMilliseconds = 500;

/** @param {number} milliseconds */
const sleep = (milliseconds) => new Promise((resume) => setTimeout(resume, milliseconds));

/**
 * Whether a change may alter which memory corrects another.
 * @param {Change} change
 */
export const concernsCorrections = (change) => change.relation === 'supersedes'
  || ['deleted', 'archived', 'restored', 'expired', 'purged', 'erased'].includes(change.kind);

/** @type {Set<(change: Change | null) => void>} Listeners get null if anything may have changed. */
const listeners = new Set();

/**
 * Reads the stream until it ends, and advances the cursor past each event.
 * @param {{position?: string}} cursor
 * @param {AbortSignal} signal
 * @param {() => void} onevent
 */
async function read(cursor, signal, onevent) {
  let rest = '';
  for await (const text of stream('/api/v2/watch', { after: cursor.position }, signal, silenceMillisecondsMax)) {
    const blocks = (rest + text).split('\n\n');
    rest = blocks.pop() || '';
    for (const block of blocks) {
      const [id, data] = [/(?:^|\n)id: ?([^\n]+)/.exec(block), /(?:^|\n)data: ?([^\n]+)/.exec(block)];
      if (!id) continue;
      // Without a position the stream starts now, so changes since the page was loaded may be missing from it.
      const change = cursor.position && data ? JSON.parse(data[1]) : null;
      if (change || !cursor.position) listeners.forEach((listener) => listener(change));
      cursor.position = id[1];
      onevent();
    }
  }
}

/**
 * Follows the stream until `signal` is aborted. A hidden tab has no stream, because a browser opens only six
 * connections to one node.
 * @param {AbortSignal} signal
 * @param {(isInterrupted: boolean) => void} onstate
 */
export async function follow(signal, onstate) {
  /** @type {{position?: string}} */
  const cursor = {};
  let connection = new AbortController();
  let failures = 0;
  const onevent = () => {
    failures = 0;
    onstate(false);
  };
  signal.addEventListener('abort', () => connection.abort());
  document.addEventListener('visibilitychange', () => document.hidden && connection.abort(), { signal });
  while (!signal.aborted) {
    if (document.hidden) {
      await new Promise((resume) => document.addEventListener('visibilitychange', resume, { once: true }));
      continue;
    }
    connection = new AbortController();
    const status = await read(cursor, connection.signal, onevent).catch((error) => error.status);
    if (connection.signal.aborted) continue;
    if (status === 401) events.dispatchEvent(new Event('refused'));
    if (status === 401 || status === 403) return;
    if (status === 410) cursor.position = undefined;
    if (++failures > 1) onstate(true);
    await sleep(Math.min(250 * 2 ** failures, backoffMillisecondsMax));
  }
}

/**
 * Calls `step` after changes that `concerns` accepts. Changes that arrive during a call cause one more call.
 * @param {AbortSignal} signal
 * @param {(change: Change) => boolean} concerns
 * @param {() => Promise<boolean | void>} step Resolves to false if it needs to be called again.
 */
export function afterChanges(signal, concerns, step) {
  let [isStale, isRunning] = [false, false];
  /** @param {Change | null} change */
  const listener = (change) => {
    if (change && !concerns(change)) return;
    isStale = true;
    if (!isRunning) run();
  };
  const run = async () => {
    for (isRunning = true; isStale && !signal.aborted; await sleep(reloadMilliseconds)) {
      isStale = false;
      if (await step() === false) isStale = true;
    }
    isRunning = false;
  };
  listeners.add(listener);
  signal.addEventListener('abort', () => listeners.delete(listener));
}

/**
 * Whether new content would disturb the visitor. A list must not move under the pointer, or a click could reach the
 * button of another row.
 * @param {HTMLElement} element
 */
function isInUse(element) {
  const selection = document.getSelection();
  return element.hasAttribute('aria-busy') || Boolean(document.querySelector('dialog[open]'))
    || Boolean(element.querySelector('details[open], .unfolded, li button:hover, li [role=alert]'))
    || Boolean(selection && !selection.isCollapsed && selection.containsNode(element, true));
}

/**
 * Identifies a control across reloads, by the `data-id` of its row and by its label.
 * @param {Element} control
 */
function identity(control) {
  const row = control.closest('[data-id]');
  return [row && row.getAttribute('data-id'), control.tagName, row === control || control.textContent].join();
}

/**
 * Moves the children of `next` into `element`. The focused control and its ancestors stay in the document, so that
 * neither the keyboard nor a screen reader loses its place.
 * @param {HTMLElement} element
 * @param {HTMLElement} next
 * @returns {boolean} False if nothing was replaced, because `next` lacks the focused control.
 */
function replaceAroundFocus(element, next) {
  let kept = /** @type {HTMLElement} */ (document.activeElement);
  if (kept === element || !element.contains(kept)) return Boolean(fill(element, [...next.childNodes]));
  let twin = [...next.getElementsByTagName(kept.tagName)].find((other) => identity(other) === identity(kept));
  if (!(twin instanceof HTMLElement)) return false;
  kept.onclick = twin.onclick;
  fill(kept, [...twin.childNodes]);
  while (kept !== element && kept.parentElement && twin.parentElement) {
    const siblings = [...twin.parentElement.childNodes];
    for (const node of [...kept.parentElement.childNodes]) if (node !== kept) node.remove();
    kept.before(...siblings.slice(0, siblings.indexOf(twin)));
    kept.after(...siblings.slice(siblings.indexOf(twin) + 1));
    kept = kept.parentElement;
    twin = twin.parentElement;
  }
  return true;
}

/**
 * Reloads an element after changes that `concerns` accepts, as soon as that does not disturb the visitor.
 * @param {HTMLElement} element
 * @param {AbortSignal} signal
 * @param {(change: Change) => boolean} concerns
 * @param {() => Promise<unknown>} load Resolves to the new content, or to null if another load has replaced this one.
 */
export function keepCurrent(element, signal, concerns, load) {
  /** @type {Element | null} The focused control that the new content lacks. */
  let missing = null;
  afterChanges(signal, concerns, async () => {
    if (isInUse(element) || (missing && missing === document.activeElement)) return false;
    const content = await load().catch((error) => (error.status >= 400 && error.status < 500 ? problem(error) : false));
    if (content === null) return true;
    if (content === false || isInUse(element)) return false;
    const isReplaced = replaceAroundFocus(element, fill(document.createElement('div'), content));
    missing = isReplaced ? null : document.activeElement;
    return isReplaced;
  });
}
