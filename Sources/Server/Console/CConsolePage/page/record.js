// @ts-check
// One record: its value exactly as it was stored, its properties, and its deletion.
import { lookUp, write } from './api.js';
import { button, empty, facts, formDialog, h, toast } from './dom.js';
import { ago, bytes, number } from './format.js';

/** @typedef {{space: string[], key: string}} Address */

const charactersShown = 100 * 1000;
const bytesShown = 512;
const indentMax = 20;
/** The members of a record are inside `{"results": [{"records": [{`. */
const recordDepth = 5;

/**
 * Quotes a key or label that would otherwise be invisible or ambiguous.
 * @param {string} name
 */
export const visible = (name) => (/^$|^[\s"]|\s$|[/\p{Cc}]/u.test(name) ? JSON.stringify(name) : name);

/** @param {string[]} space */
export const spaceName = (space) => space.map(visible).join(' / ');

/**
 * Yields the strings, brackets and other characters of valid JSON text, each with its position.
 * @param {string} json
 * @returns {Generator<[string, number]>}
 */
function* tokens(json) {
  for (let start = 0, end = 1; start < json.length; start = end++) {
    if (json[start] === '"') {
      while (end < json.length && json[end] !== '"') end += json[end] === '\\' ? 2 : 1;
      end++;
    }
    if (!' \t\r\n'.includes(json[start])) yield [json.slice(start, end), start];
  }
}

/**
 * Cuts the value out of the response to a read. `JSON.parse` would round large numbers and reorder members.
 * @param {string} response
 */
function valueText(response) {
  let [depth, start, previous] = [0, 0, ''];
  for (const [token, position] of tokens(response)) {
    if (depth === recordDepth && start && (token === ',' || token === '}')) return response.slice(start, position);
    if (depth === recordDepth && token === ':' && previous === '"value"') start = position + 1;
    depth += token === '{' || token === '[' ? 1 : token === '}' || token === ']' ? -1 : 0;
    previous = token;
  }
  throw new Error('The node sent a record without a value.');
}

/** @param {string} json */
function indented(json) {
  let [text, depth, previous] = ['', 0, ''];
  for (const [token] of tokens(json)) {
    const [isFirst, isEnd] = [previous === '{' || previous === '[', token === '}' || token === ']'];
    depth += Number(isFirst) - Number(isEnd);
    if (isFirst !== isEnd || previous === ',') text += `\n${'  '.repeat(Math.min(depth, indentMax))}`;
    text += token === ':' ? ': ' : token;
    previous = token;
    if (text.length > charactersShown) break;
  }
  return text;
}

/** @param {Uint8Array} data */
const hexadecimal = (data) => Array.from(data, (byte) => byte.toString(16).padStart(2, '0')).join(' ');

/** @param {string} text */
const beginning = (text) => [
  h('pre.value', { tabindex: 0 }, text.slice(0, charactersShown)),
  text.length > charactersShown && h('p.note', {}, `These are the first ${number(charactersShown)} characters.`),
];

/**
 * @param {Blob} blob
 * @param {string} name
 */
function download(blob, name) {
  const href = URL.createObjectURL(blob);
  h('a', { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/**
 * @param {Address & {version: number}} record
 * @param {() => void} changed
 */
function deleteRecord({ space, key, version }, changed) {
  const submit = async () => {
    const steps = [{ op: 'delete', space, key, if_version: version }];
    await write('POST', '/api/v2/write', { body: { steps } }).catch((error) => {
      if (error.status !== 409) throw error;
      changed();
      throw new Error('This record was changed since you opened it, so it was not deleted. Cancel, and look again.');
    });
    toast('The record is deleted.');
    changed();
  };
  const content = h('p', {}, h('b', { dir: 'auto' }, visible(key)), ` in ${spaceName(space)} will be deleted. `,
    'Records have no archive, so this cannot be undone.');
  formDialog({ title: 'Delete this record?', content, action: 'Delete', submit, kind: '', isDangerous: true });
}

/**
 * @param {Address} address
 * @param {AbortSignal} signal
 * @param {() => void} changed
 */
export async function recordDetail({ space, key }, signal, changed) {
  const { body, text } = await lookUp('/api/v2/read', { reads: [{ space, key }] }, signal);
  const [record] = body.results[0].records;
  if (!record) return empty('No such record', 'It was deleted, or has expired.');
  const data = typeof record.bytes === 'string' ? Uint8Array.from(atob(record.bytes), (byte) => byte.charCodeAt(0))
    : valueText(text);
  const blob = new Blob([data]);
  return h('article.memory', {},
    h('div.heading', {}, h('span.crumb.note', {}, spaceName(space)), h('div.actions', {},
      button('Download', () => download(blob, typeof data === 'string' ? 'record.json' : 'record.bin')),
      button('Delete', () => deleteRecord(record, changed)))),
    h('h2', { dir: 'auto' }, visible(key)),
    typeof data === 'string' ? beginning(indented(data)) : [
      beginning(hexadecimal(data.subarray(0, bytesShown))),
      data.length > bytesShown && h('p.note', {}, `These are the first ${bytesShown} bytes.`),
    ],
    record.text && h('section.part-of', {}, h('h3', {}, 'Indexed text'), beginning(record.text)),
    h('section.part-of', {}, h('h3', {}, 'Properties'), facts([
      ['Value', `${bytes(blob.size)} of ${typeof data === 'string' ? 'JSON' : 'binary data'}`],
      ['Version', record.version], ['Created', ago(record.created_at)], ['Changed', ago(record.updated_at)],
      ['Expires', record.expires_at ? ago(record.expires_at) : 'never'],
    ])));
}
