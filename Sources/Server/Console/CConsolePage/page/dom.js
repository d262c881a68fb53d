// Makes the elements of the page. Strings only ever become text nodes or attribute values, so no user's text is markup.

function dress(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    // As a property, a live update can move the handler to the control that has the focus.
    if (name === 'onclick') element.onclick = value;
    else if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    // The content policy forbids the attribute `style`, and allows its properties.
    else if (name === 'style') Object.assign(element.style, value);
    else element.setAttribute(name, value === true ? '' : value);
  }
  return fill(element, children);
}

/** An HTML element. `tag` may have classes behind dots, as in `p.note`. */
export function h(tag, attributes, ...children) {
  const [name, ...classes] = tag.split('.');
  const element = document.createElement(name);
  if (classes.length) element.className = classes.join(' ');
  return dress(element, attributes, children);
}

export function svg(name, attributes, ...children) {
  return dress(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
}

/** Replaces the children of an element. Lists are flattened, and what is null, undefined or false is left out. */
export function fill(element, ...children) {
  element.replaceChildren(...children.flat(Infinity).filter((child) => child || child === 0));
  return element;
}

/** Leaves alone what has not changed, so that a selection stays and a screen reader does not say it again. */
export function update(element, ...children) {
  const next = fill(element.cloneNode(), children);
  if (!next.isEqualNode(element)) fill(element, [...next.childNodes]);
}

/** The address of a section; empty parameters are left out. */
export function place(section, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString();
  return `#/${section}${query && '?'}${query}`;
}

let placeTimer;

/** Puts `address()` into the address bar after a pause, because some browsers refuse frequent changes. */
export function rememberPlace(signal, address) {
  clearTimeout(placeTimer);
  placeTimer = setTimeout(() => signal.aborted || history.replaceState(null, '', address()), 300);
}

export const memoryLink = (id, text) => h('a', { href: place('memories', { id }), dir: 'auto' }, text);
export const button = (text, onclick, kind = '') => h(`button${kind}`, { type: 'button', onclick }, text);
export const badge = (text, kind = 'plain') => h(`span.badge.${kind}`, {}, text);
export const problem = (error) => h('p.notice.bad', { role: 'alert' }, error.message);
export const empty = (title, ...more) => h('div.empty', {}, h('p.strong', {}, title), h('p', {}, more));
export const card = (title, ...children) => h('section.card', {}, h('h2', {}, title), children);
export const heading = (title, text, ...more) =>
  h('div.heading', {}, h('div', {}, h('h1', {}, title), text && h('p.note', {}, text)), more);

export const field = (label, control, hint) =>
  h('label.field', {}, h('span', {}, label), control, hint && h('small', {}, hint));

/** `options` are pairs of value and text. */
export function select(options, value, attributes = {}) {
  const element = h('select', attributes, options.map(([key, text]) => h('option', { value: key }, text)));
  element.value = options.some(([key]) => key === value) ? value : options[0][0];
  return element;
}

/** Radio buttons that look like one switch. */
export function segments(name, options, value, onchange) {
  const choice = ([key, text]) => h('label', {},
    h('input', { type: 'radio', name, value: key, checked: key === value, onchange: () => onchange(key) }),
    h('span', {}, text));
  return h('div.segments', { role: 'radiogroup', 'aria-label': name }, options.map(choice));
}

/** Pairs of name and value; those without a value are left out. */
export const facts = (pairs) => h('dl.facts', {}, pairs.filter(([, value]) => value || value === 0)
  .map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value))));

export const tableRow = (cells) => h('tr', {}, cells.map((cell) => h('td', {}, cell)));

/** A table that scrolls by itself where the screen is too narrow for it. */
export function table(name, columns, rows) {
  return h('div.scrolls', { role: 'group', 'aria-label': name, tabindex: 0 },
    h('table', {}, h('thead', {}, h('tr', {}, columns.map((text) => h('th', { scope: 'col' }, text)))),
      h('tbody', {}, rows.map(tableRow))));
}

/** A bar of `[share of the whole, class]` parts. It only repeats numbers that stand beside it. */
export const bar = (parts) => h('span.bar', { 'aria-hidden': 'true' }, parts.map(([share, kind]) =>
  h(`span.${kind}`, { style: { width: `${Math.max(0, Math.min(1, share)) * 100}%` } })));

let toastTimer;

/** Says what has happened, also to screen readers. */
export function toast(text) {
  const element = document.getElementById('toast');
  element.textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => element.replaceChildren(), 6000);
}

let dialogCount = 0;

/** Opens a modal dialog, which leaves the page when it is closed. */
export function dialog(title, content, kind = '') {
  const id = `dialog-${++dialogCount}`;
  const element = h(`dialog${kind}`, { 'aria-labelledby': id, onclose: () => element.remove() },
    h('h2', { id }, title), content);
  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * A dialog around a form. `submit` runs once at a time. The dialog closes when it returns anything but false, and shows
 * what it throws, so that nothing typed is lost.
 */
export function formDialog({ title, content, action, submit, kind, isDangerous, mayClose = () => true }) {
  const said = h('div');
  let isBusy = false;
  const onsubmit = async (event) => {
    event.preventDefault();
    if (isBusy) return;
    isBusy = true;
    fill(said);
    try {
      if (await submit() !== false) element.close();
    } catch (error) {
      fill(said, problem(error)).scrollIntoView({ block: 'nearest' });
    } finally {
      isBusy = false;
    }
  };
  const onkeydown = (event) => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  };
  const form = h('form', { onsubmit, onkeydown }, content, said,
    h('div.actions', {}, button('Cancel', () => mayClose() && element.close()),
      h(isDangerous ? 'button.danger' : 'button.primary', { type: 'submit' }, action)));
  const element = dialog(title, form, kind);
  element.addEventListener('cancel', (event) => mayClose() || event.preventDefault());
  return element;
}

/**
 * Fills an element with what `make` resolves to, or with its error. Returns a function that starts this; a new start
 * aborts the one before, so that a slow answer never replaces a later one. Its method `content` only resolves to the
 * content, or to null if a later start has aborted it.
 */
export function loader(element, lifeSignal, make) {
  let controller;
  lifeSignal.addEventListener('abort', () => controller?.abort());
  const start = async (...values) => {
    controller?.abort();
    if (lifeSignal.aborted) return;
    const { signal } = (controller = new AbortController());
    element.setAttribute('aria-busy', 'true');
    const content = await make(signal, ...values).catch(problem);
    if (signal.aborted) return;
    fill(element, content).removeAttribute('aria-busy');
  };
  start.content = async (...values) => {
    const { signal } = (controller = new AbortController());
    const content = await make(signal, ...values);
    return signal.aborted ? null : content;
  };
  return start;
}

/** Calls `step` now, and then after each pause while the page can be seen, until `signal` is aborted. */
export async function repeat(pauseMilliseconds, signal, step) {
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    if (isFirst || !document.hidden) await step();
    await new Promise((resume) => setTimeout(resume, pauseMilliseconds));
  }
}

/** Buttons for the pages of a list. `cursors` has those of the pages up to this one; `next` is null on the last. */
export function pager(cursors, next, turn, name = 'Pages') {
  if (cursors.length === 1 && !next) return null;
  const step = (text, target) => h('button', { type: 'button', disabled: !target, onclick: () => turn(target) }, text);
  return h('nav.pager', { 'aria-label': name }, step('Previous', cursors.length > 1 && cursors.slice(0, -1)),
    h('span.note', {}, `Page ${cursors.length}`), step('Next', next && [...cursors, next]));
}
