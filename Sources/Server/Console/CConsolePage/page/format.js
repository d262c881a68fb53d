// Numbers, sizes and times as people read them. The page is English; dates follow the reader's own settings.
import { h } from './dom.js';

const numbers = new Intl.NumberFormat('en');
const distances = new Intl.RelativeTimeFormat('en');
const moments = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'medium' });
const days = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium' });
const secondsOfUnits = [
  ['year', 31_536_000], ['month', 2_592_000], ['day', 86_400], ['hour', 3_600], ['minute', 60], ['second', 1],
];

export const number = (value) => numbers.format(value);
export const counted = (count, one, many = `${one}s`) => `${number(count)} ${count === 1 ? one : many}`;
export const moment = (milliseconds) => moments.format(milliseconds);
export const day = (milliseconds) => days.format(milliseconds);

export function bytes(count) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, count)) / 10));
  const value = count / 1024 ** power;
  return `${value.toFixed(power && value < 100 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export function duration(milliseconds) {
  if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`;
  if (milliseconds < 60_000) return `${(milliseconds / 1000).toFixed(1)} s`;
  const [unit, seconds] = secondsOfUnits.slice(2).find(([, size]) => milliseconds >= size * 1000);
  return counted(Math.floor(milliseconds / 1000 / seconds), unit);
}

/** A `time` element that says how long ago. A text that is no time is shown as it is. */
export function ago(text) {
  const at = Date.parse(text);
  if (Number.isNaN(at)) return text;
  const away = (at - Date.now()) / 1000;
  const [unit, seconds] = secondsOfUnits.find(([, size]) => Math.abs(away) >= size) ?? ['second'];
  const words = unit === 'second' ? 'just now' : distances.format(Math.round(away / seconds), unit);
  return h('time', { datetime: new Date(at).toISOString(), title: moment(at) }, words);
}

/** When something expires, as a warning if that is within a day. Null if it never does. */
export function expiry(text) {
  if (!text) return null;
  const left = Date.parse(text) - Date.now();
  const when = left > 0 && left < 1000 ? 'now' : ago(text);
  return h(left < 86_400_000 ? 'span.badge.warn' : 'span', {}, left > 0 ? 'expires ' : 'expired ', when);
}

/** The number of memories on all pages of a list. */
export const total = (page) => `${number(page.total)}${page.total_is_exact ? '' : '+'}`;

/** At most `count` characters, never cut inside one. */
export function shortened(text, count) {
  const characters = Array.from(text.slice(0, 2 * count + 2));
  return characters.length > count ? `${characters.slice(0, count - 1).join('').trimEnd()}…` : text;
}

/** Metadata is any JSON, so a name in it need not be a string. */
export const name = (value) => (typeof value === 'string' ? value : null);

/** Leaves out what is generated for each request or process, which tells a reader nothing. */
export const agent = (value) =>
  (name(value)?.startsWith('anonymous:') ? 'anonymous' : name(value)?.replace(/:pid-.*/s, '') ?? null);

export const relation = (text) => text.replaceAll('_', ' ');

export const shortID = (id) => id.slice(0, 8);

const utf8 = (text) => new TextEncoder().encode(text);
const primes = [];
for (let next = 2; primes.length < 64; next++) if (primes.every((prime) => next % prime)) primes.push(next);
const fractionBits = (root) => Uint32Array.from(primes, (prime) => (root(prime) % 1) * 2 ** 32);
const [initialHash, roundConstants] = [fractionBits(Math.sqrt).slice(0, 8), fractionBits(Math.cbrt)];
const rotated = (word, bits) => (word >>> bits) | (word << (32 - bits));

/** The first 12 digits of a text's SHA-256. A page that is served over plain HTTP has no `crypto.subtle`. */
function textHash(text) {
  const message = utf8(text);
  const padded = new Uint8Array(Math.ceil((message.length + 9) / 64) * 64);
  const view = new DataView(padded.buffer);
  padded.set(message);
  padded[message.length] = 0x80;
  view.setUint32(padded.length - 4, message.length * 8);
  const [hash, words] = [initialHash.slice(), new Int32Array(64)];
  const sigma = (word, a, b, c) => rotated(word, a) ^ rotated(word, b) ^ (word >>> c);
  const sum = (word, a, b, c) => rotated(word, a) ^ rotated(word, b) ^ rotated(word, c);
  for (let block = 0; block < padded.length; block += 64) {
    let [a, b, c, d, e, f, g, last] = hash;
    for (let round = 0; round < 64; round++) {
      words[round] = round < 16 ? view.getInt32(block + 4 * round)
        : words[round - 16] + sigma(words[round - 15], 7, 18, 3) + words[round - 7] + sigma(words[round - 2], 17, 19, 10);
      const first = last + sum(e, 6, 11, 25) + ((e & f) ^ (~e & g)) + roundConstants[round] + words[round];
      const second = sum(a, 2, 13, 22) + ((a & b) ^ (a & c) ^ (b & c));
      [a, b, c, d, e, f, g, last] = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
    }
    [a, b, c, d, e, f, g, last].forEach((word, index) => { hash[index] += word; });
  }
  return Array.from(hash, (word) => word.toString(16).padStart(8, '0')).join('').slice(0, 12);
}

/** Whether the title was made from the text, or from an earlier one. It follows the node's `DerivedTitle`. */
function hasDerivedTitle({ title, content, metadata }) {
  const unnumbered = title.replace(/\s\((?:\d|[0-9a-f-]{36})\)$/, '');
  const forms = [title, unnumbered, unnumbered.replace(/\s#[0-9a-f]{12}\+*$/, '')];
  const recorded = name(metadata?.derived_title);
  if (forms.includes(content)) return true;
  if (recorded && forms.some((form) => form.endsWith(` #${recorded}`) || textHash(form) === recorded)) return true;
  return / #[0-9a-f]{12}/.test(title) && title.includes(` #${textHash(content)}`);
}

/** The start of a note in which its heading and its front matter are expected. */
const headingCharactersMax = 400;

export const isNote = (memory) => memory.metadata?.mined_from === 'mine-markdown';

/** The file of a note that `mneme mine` has stored, or null. It follows the node's `NotePath`. */
function notePath(memory) {
  const id = isNote(memory) && name(memory.metadata.mined_id);
  if (!id) return null;
  // Two checkouts have a note at this path, so only the absolute path tells them apart.
  if (id.includes('#checkout-')) return name(memory.metadata.mined_path);
  const mark = id.indexOf('//');
  if (mark < 0) return id.startsWith('/') ? id : null;
  const path = id.slice(mark + 2);
  const repository = id.slice(0, mark).split('/').pop();
  const isNamed = (name(memory.namespace) ?? '').toLowerCase().split('/').includes(repository?.toLowerCase() ?? '');
  return isNamed || !repository ? path : `${repository}/${path}`;
}

/** The path, and the title if that says something else. It follows the node's `ShownMemory`. */
function noteTitle(path, title, content) {
  // The number only makes the title unique.
  const unnumbered = (title ?? '').replace(/ \(\d+\)/g, '');
  const isRepeated = content.slice(0, headingCharactersMax).includes(unnumbered) || path.endsWith(`${unnumbered}.md`);
  return isRepeated ? path : `${path} (${unnumbered})`;
}

/**
 * Decides how every view shows a memory. `ownTitle` is null if it was derived, because it then repeats the text, or
 * keeps one that was edited out. `title` is the same, except that it names the `path` of a note. `label` names the
 * memory where its text is not shown.
 */
export function shown(memory) {
  const present = name(memory.metadata?.mined_title?.[textHash(memory.title)]);
  const ownTitle = hasDerivedTitle(memory) ? null : present ?? memory.title;
  const path = notePath(memory);
  const title = path ? noteTitle(path, ownTitle, memory.content) : ownTitle;
  return { title, ownTitle, path, label: title ?? shortened(memory.content.trim(), 120).replace(/\s+/g, ' ') };
}

/** Says that a memory is or may be outdated, or is null. `refer(id)` shows the newer memory. */
export function outdated(memory, refer = shortID) {
  if (memory.superseded_by) return ['outdated: corrected by ', refer(memory.superseded_by)];
  return memory.followed_by ? ['may be outdated: see ', refer(memory.followed_by)] : null;
}
