// @ts-check
// Renders the common subset of Markdown as DOM nodes. HTML in the text stays text, and no image is loaded.
//
// Nesting is bounded and no text is scanned twice on one level, so the cost is linear in the length of the text.
import { isNote } from './format.js';

/**
 * @typedef {Node | string} Child
 * @typedef {{mark: string, index: number}} Opener An unmatched delimiter, and its place among the children.
 * @typedef {{name: string, lines: string[]}} Field A comment or a stray line has an empty name.
 * @typedef {[HTMLElement, number] | null} Block An element and the index of the line after it, or null for no match.
 */

const depthMax = 8;
const openersMax = 16;
const addressCharactersMax = 2048;
const safeSchemes = ['http:', 'https:', 'mailto:'];
/** `__` is left out, because in a memory it is more often part of a name such as `__init__`. */
const emphases = new Map([['*', 'em'], ['_', 'em'], ['**', 'strong'], ['~~', 's']]);

/**
 * @param {string} tag
 * @param {Child[]} children
 * @param {Record<string, string>} attributes
 */
function element(tag, children, attributes = {}) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  for (const child of children) made.append(child);
  return made;
}

/** @param {string} address */
function safeURL(address) {
  try {
    const url = new URL(address);
    return safeSchemes.includes(url.protocol) ? url.href : null;
  } catch {
    return null;
  }
}

/**
 * @param {string} href
 * @param {Child[]} label
 */
function link(href, label) {
  const made = element('a', label, { href, title: href, target: '_blank', rel: 'noopener noreferrer' });
  for (const inner of made.querySelectorAll('a')) inner.replaceWith(inner.textContent || '');
  if (!(made.textContent || '').trim()) made.append(href);
  return made;
}

/** Parses the code spans, emphasis and links of one paragraph, heading or cell. */
class Spans {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
    this.position = 0;
    /** @type {Child[]} */
    this.children = [];
    /** @type {Opener[]} */
    this.openers = [];
    /** @type {Map<number, number[]>} The positions of the runs of backticks by their length, last first. */
    this.backticks = new Map();
    for (const run of [...text.matchAll(/`+/g)].reverse()) {
      const positions = this.backticks.get(run[0].length) || [];
      positions.push(run.index || 0);
      this.backticks.set(run[0].length, positions);
    }
  }

  parse() {
    const tokens = /\\[!-/:-@[-`{-~]|`+|!?\[|\]|\*+|_+|~+|https?:\/\/[^\s<>[\]`"]*[^\s<>[\]`".,;:!?')*_~]/g;
    for (let found; (found = tokens.exec(this.text)); tokens.lastIndex = this.position) {
      const token = found[0];
      if (found.index > this.position) this.children.push(this.text.slice(this.position, found.index));
      this.position = tokens.lastIndex;
      if (token[0] === '\\') this.children.push(token[1]);
      else if (token[0] === '`') this.code(token);
      else if (token[0] === 'h') this.address(token);
      else if (token === ']') this.closeLink();
      else if (token.endsWith('[')) this.open(token);
      else this.emphasis(token, this.text[found.index - 1] || ' ', this.text[this.position] || ' ');
    }
    return [...this.children, this.text.slice(this.position)];
  }

  /** @param {string} mark */
  open(mark) {
    if (this.openers.length === openersMax) this.openers.shift();
    this.openers.push({ mark, index: this.children.length });
    this.children.push(mark);
  }

  /**
   * Removes an opener and all later ones, and returns the children after it.
   * @param {Opener} opener
   */
  close(opener) {
    this.openers.length = this.openers.indexOf(opener);
    return this.children.splice(opener.index).slice(1);
  }

  /** @param {(mark: string) => boolean} matches */
  nearest(matches) {
    return this.openers.filter((opener) => matches(opener.mark)).pop();
  }

  /** @param {string} run */
  code(run) {
    const positions = this.backticks.get(run.length) || [];
    let end = positions.pop();
    while (end !== undefined && end < this.position) end = positions.pop();
    this.children.push(end === undefined ? run : element('code', [this.text.slice(this.position, end)]));
    if (end !== undefined) this.position = end + run.length;
  }

  /** @param {string} start */
  address(start) {
    const endsInBracket = start.includes('(') && this.text[this.position] === ')';
    const address = endsInBracket ? start + this.text[this.position++] : start;
    const href = safeURL(address);
    this.children.push(href ? link(href, [address]) : address);
  }

  /** A link with a relative or unsafe address stays as it was written. */
  closeLink() {
    const opener = this.nearest((mark) => mark.endsWith('['));
    const rest = this.text.slice(this.position, this.position + addressCharactersMax);
    const target = opener && /^\(((?:[^\s()]|\([^\s()]*\))+)(?: "[^"()]*")?\)/.exec(rest);
    const href = target && safeURL(target[1]);
    if (opener && target && href) {
      const label = this.close(opener);
      this.children.push(link(href, opener.mark === '![' ? ['Image: ', ...label] : label));
      this.position += target[0].length;
    } else {
      this.openers = this.openers.filter((other) => other !== opener);
      this.children.push(']');
    }
  }

  /**
   * Delimiters inside a word or path stay text, as in `2*3*4`, `snake_case` and `team/**`.
   * @param {string} run
   * @param {string} before
   * @param {string} after
   */
  emphasis(run, before, after) {
    let rest = run;
    while (rest && rest.length <= 3 && !rest.startsWith('__') && /\S/.test(before) && !/[\w/]/.test(after)) {
      const opener = this.nearest((mark) => mark === rest) || this.nearest((mark) => rest.startsWith(mark));
      if (!opener) break;
      const inner = this.close(opener);
      this.children.push(element(emphases.get(opener.mark) || 'em', inner));
      rest = rest.slice(opener.mark.length);
    }
    const opens = rest === run && /[^\s/]/.test(after) && !/[\w/]/.test(before);
    for (const mark of rest === '***' ? ['**', '*'] : [rest]) {
      if (opens && emphases.has(mark)) this.open(mark);
      else this.children.push(mark);
    }
  }
}

/** @param {string} text */
const spans = (text) => new Spans(text).parse();
/** @param {string} line */
const isBlank = (line) => !line.trim();
/** @param {string} line */
const isRule = (line) => /^(-{3,}|\*{3,}|_{3,})$/.test(line.replaceAll(' ', ''));
const fenceStart = /^( {0,3})(`{3,}(?=[^`]*$)|~{3,})/;
const headingStart = /^ {0,3}(#{1,6}) +(?=\S)/;
const quoteStart = /^ {0,3}> ?/;
const itemStart = /^( {0,3})(?:[-*+]|(\d{1,9})[.)]) (?=.)/;

/**
 * Returns the index of the first line from `start` on that `belongs` rejects.
 * @param {string[]} lines
 * @param {number} start
 * @param {(line: string, index: number) => boolean} belongs
 */
function endOfRun(lines, start, belongs) {
  let end = start;
  while (end < lines.length && belongs(lines[end], end)) end++;
  return end;
}

/**
 * @param {string} line
 * @param {number} width
 */
const outdented = (line, width) =>
  line.slice(width && line[0] === '\t' ? 1 : line.slice(0, width).search(/[^ ]|$/));

/** @param {string[]} lines */
const codeBlock = (lines) => element('pre', [element('code', [lines.join('\n')])], { tabindex: '0' });

/** @type {(lines: string[], start: number) => Block} */
function code(lines, start) {
  const fence = fenceStart.exec(lines[start]);
  if (fence) {
    const end = endOfRun(lines, start + 1,
      (line) => !(line.trim().startsWith(fence[2]) && /^[`~]+$/.test(line.trim())));
    return [codeBlock(lines.slice(start + 1, end).map((line) => outdented(line, fence[1].length))), end + 1];
  }
  let end = endOfRun(lines, start, (line) => /^( {4}|\t)/.test(line) || isBlank(line));
  while (end > start && isBlank(lines[end - 1])) end--;
  return end > start ? [codeBlock(lines.slice(start, end).map((line) => outdented(line, 4))), end] : null;
}

/**
 * All headings have one rank for screen readers, because a text may skip ranks.
 * @type {(lines: string[], start: number) => Block}
 */
function headingOrRule(lines, start) {
  if (isRule(lines[start])) return [element('hr', []), start + 1];
  const found = headingStart.exec(lines[start]);
  return found
    && [element('h3', spans(lines[start].slice(found[0].length)), { class: `rank-${found[1].length}` }), start + 1];
}

/** @type {(lines: string[], start: number, depth: number) => Block} */
function quote(lines, start, depth) {
  const end = endOfRun(lines, start, (line) => quoteStart.test(line));
  const inner = lines.slice(start, end).map((line) => line.replace(quoteStart, ''));
  return end > start ? [element('blockquote', blocks(inner, depth + 1)), end] : null;
}

/** @type {(lines: string[], start: number, depth: number) => Block} */
function list(lines, start, depth) {
  const first = itemStart.exec(lines[start]);
  if (!first) return null;
  const items = [];
  let at = start;
  while (at < lines.length) {
    const item = itemStart.exec(lines[at]);
    if (!item || !item[2] !== !first[2] || isRule(lines[at])) break;
    const indent = `${item[1]}  `;
    const end = endOfRun(lines, at + 1, (line) => line.startsWith(indent) || line[0] === '\t' || isBlank(line));
    const rest = lines.slice(at + 1, end).map((line) => outdented(line, item[0].length));
    // An item keeps its own number, unless all are written with the same one.
    const value = item[2] === first[2] ? undefined : { value: item[2] };
    items.push(element('li', blocks([lines[at].slice(item[0].length), ...rest], depth + 1), value));
    at = end;
  }
  return [first[2] ? element('ol', items, { start: first[2] }) : element('ul', items), at];
}

/** @param {string} line */
const cells = (line) => line.trim().replace(/^\||(?<!\\)\|$/g, '').split(/(?<!\\)\|/)
  .map((cell) => cell.trim().replaceAll('\\|', '|'));

/** @type {(lines: string[], start: number) => boolean} */
function startsTable(lines, start) {
  if (!(lines[start + 1] || '').includes('|')) return false;
  const rules = cells(lines[start + 1]);
  return rules.every((rule) => /^:?-+:?$/.test(rule)) && rules.length === cells(lines[start]).length;
}

/** @type {(lines: string[], start: number) => Block} */
function table(lines, start) {
  if (!startsTable(lines, start)) return null;
  const sides = cells(lines[start + 1])
    .map((rule) => (!rule.endsWith(':') ? '' : rule[0] === ':' ? 'center' : 'right'));
  /** @type {(line: string, tag: string) => HTMLElement} */
  const row = (line, tag) => element('tr', cells(line).map((cell, column) =>
    element(cell ? tag : 'td', [...spans(cell), ' '], { class: sides[column] || '' })));
  const end = endOfRun(lines, start + 2, (line) => line.includes('|'));
  const body = element('tbody', lines.slice(start + 2, end).map((line) => row(line, 'td')));
  const whole = element('table', [element('thead', [row(lines[start], 'th')]), body]);
  return [element('div', [whole], { class: 'scrolls', tabindex: '0' }), end];
}

/**
 * A paragraph keeps its line breaks, because most memories are plain text.
 * @type {(lines: string[], start: number) => [HTMLElement, number]}
 */
function paragraph(lines, start) {
  const end = endOfRun(lines, start + 1, (line, index) => !isBlank(line) && !isRule(line) && !startsTable(lines, index)
    && ![fenceStart, headingStart, quoteStart, itemStart].some((pattern) => pattern.test(line)));
  return [element('p', spans(lines.slice(start, end).join('\n')), { dir: 'auto' }), end];
}

/** @type {(lines: string[], depth: number) => Child[]} */
function blocks(lines, depth) {
  if (depth > depthMax) return [element('p', [lines.join('\n')])];
  const found = [];
  for (let at = endOfRun(lines, 0, isBlank); at < lines.length;) {
    const [block, end] = code(lines, at) || headingOrRule(lines, at) || quote(lines, at, depth)
      || list(lines, at, depth) || table(lines, at) || paragraph(lines, at);
    found.push(block, '\n');
    at = endOfRun(lines, end, isBlank);
  }
  return found;
}

/** @param {string} text */
export const markdown = (text) => element('div', blocks(text.split(/\r\n?|\n/), 0), { class: 'content markdown' });

/**
 * Divides front matter into fields. Values stay as they were written, since YAML would drop comments and change some.
 * @param {string[]} lines
 */
function fieldsOf(lines) {
  /** @type {Field[]} */
  const fields = [];
  const first = endOfRun(lines, 0, isBlank);
  const margin = (lines[first] || '').search(/\S/);
  for (const whole of lines.slice(first)) {
    const line = outdented(whole, margin);
    const last = fields[fields.length - 1];
    const colon = /^[\s#]|^-( |$)/.test(line) ? -1 : line.search(/:(\s|$)/);
    if (colon > 0) fields.push({ name: line.slice(0, colon), lines: [line.slice(colon + 1).trimStart()] });
    else if (last && /^(\s|-( |$)|[\]}]|$)/.test(line)) last.lines.push(line);
    else fields.push({ name: '', lines: [line] });
  }
  return fields;
}

/**
 * Returns the fields of a note's front matter, and the text after it. Only the first part of a note has any.
 * @param {import('./comparison.js').Fields} memory
 * @returns {{fields: Field[], body: string}}
 */
export function splitFrontMatter(memory) {
  const isFirstPart = isNote(memory) && !(memory.metadata.mined_part > 1);
  const found = isFirstPart && /^\s*---[ \t]*\r?\n([^]*?)\n[ \t]*---[ \t]*(?:\r?\n|$)/.exec(memory.content);
  const fields = found ? fieldsOf(found[1].split(/\r\n?|\n/)) : [];
  // Without any name, these are two rules with text between them.
  if (!found || !fields.some((field) => field.name)) return { fields: [], body: memory.content };
  return { fields, body: memory.content.slice(found[0].length) };
}

/** @param {Field} field */
const fieldRow = ({ name, lines }) => element('div', [
  element('dt', [name || element('span', ['No name'], { class: 'unseen' })], { dir: 'auto' }),
  element('dd', [lines.join('\n').replace(/^\n+/, '').trimEnd()], { dir: 'auto' }),
]);

/**
 * Renders the text of a memory, with a note's front matter as names and values.
 * @param {import('./comparison.js').Fields} memory
 */
export function memoryText(memory) {
  const { fields, body } = splitFrontMatter(memory);
  const text = markdown(body);
  if (fields.length) text.prepend(element('dl', fields.map(fieldRow), { class: 'facts front-matter' }));
  return text;
}
