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
