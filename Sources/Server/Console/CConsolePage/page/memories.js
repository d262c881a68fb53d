// The section of memories: the finder, and beside it the open memory or else the overview.
import { button, h, heading, loader, place, rememberPlace } from './dom.js';
import { createMemory } from './editor.js';
import { finder } from './finder.js';
import { concernsCorrections, keepCurrent } from './live.js';
import { memoryDetail } from './memory.js';
import { overview } from './overview.js';

export function memoriesView(parameters, signal) {
  let id = parameters.id;
  let shownHit;
  const address = (state, shownID) =>
    place('memories', { ...state, mode: state.mode === 'search' && state.mode, id: shownID });
  const list = finder(parameters, signal, {
    href: (memory, state) => address(state, memory.id),
    onopen: (memory) => open(memory.id, memory.explain && memory),
    onchange: () => rememberPlace(signal, () => address(list.state, id)),
  });
  const changed = (shownID) => {
    list.refresh();
    open(shownID);
  };
  const detail = h('div');
  const showDetail = loader(detail, signal, async (asking, hit) => (id
    ? memoryDetail(id, hit, asking, changed) : overview(asking, () => changed(undefined))));
  const altersMark = (change) => concernsCorrections(change)
    && (change.target_id?.startsWith(id) || change.kind === 'restored' || detail.querySelector('.outdated'));
  // The address may have only a prefix of the id.
  const concerns = (change) => !change.kind.startsWith('record') && (!id || change.id.startsWith(id) || altersMark(change));
  keepCurrent(detail, signal, concerns, () => showDetail.content(shownHit));
  const pane = h('section.pane', {
    'aria-label': 'Overview or open memory', tabindex: 0, onkeydown: (event) => event.key === 'Escape' && back(),
  }, h('h1.unseen.back', {}, 'Memory'), button('← Back', () => back(true), '.close.quiet'), detail);
  const side = h('div.side', {},
    heading('Memories', null, button('New memory', () => createMemory(list.state.namespace.trim(), changed))),
    list.element);
  const view = h('div.split', {}, side, pane);

  function display(hit) {
    view.classList.toggle('is-open', Boolean(id));
    list.choose(id);
    shownHit = hit;
    return showDetail(hit);
  }

  async function open(nextID, hit) {
    if (signal.aborted) return;
    if (nextID !== id) history.pushState(null, '', address(list.state, nextID));
    id = nextID;
    await display(hit);
    pane.scrollTop = 0;
    // The focus must not stay on what is hidden now, or was replaced.
    if (!side.offsetParent || document.activeElement === document.body) (id ? pane : list.input).focus();
  }

  function back(closes) {
    const row = side.querySelector('a.row[aria-current=true]');
    if (closes || !side.offsetParent) open(undefined);
    (row ?? list.input).focus();
  }

  (id ? pane : list.input).dataset.first = '';
  display();
  return view;
}
