// The section of namespaces: their tree, and beside it the policy and the standards of the chosen one.
import { get, memory as readMemory, optional } from './api.js';
import { badge, button, card, empty, fill, h, heading, loader, memoryLink, place } from './dom.js';
import { counted, number, shortID, shortened, shown } from './format.js';
import { editPolicy, needsApproval, policyFacts, readPolicies } from './policy.js';

/** The most that the route gives. */
const namespacesMax = 10_000;
/** Each row costs a request for its policy, so a long branch is shown in parts. */
const rowsAtOnce = 50;
/** A tree of no more rows than this begins unfolded. */
const unfoldedRowsMax = 30;

const size = (node) => node.children.reduce((sum, child) => sum + size(child), 1);

function policyBadge({ policy, subtrees }) {
  const policies = [policy, ...subtrees.map((found) => found.governance)].filter(Boolean);
  return policies.length > 0 && (policies.some(needsApproval) ? badge('approval', 'warn') : badge('policy', 'accent'));
}

function fold(item, isOpen) {
  if (item.ariaExpanded === null) return;
  item.ariaExpanded = String(isOpen);
  item.dispatchEvent(new Event('fold'));
}

function focusItem(tree, item) {
  if (!item) return;
  for (const other of tree.querySelectorAll('[tabindex="0"]')) other.tabIndex = -1;
  item.tabIndex = 0;
  item.focus();
}

/** The keys of the tree pattern of WAI-ARIA. */
function treeKey(event, tree) {
  const items = [...tree.querySelectorAll('[role=treeitem]')].filter((item) => item.offsetParent);
  const item = event.target;
  const [at, isOpen] = [items.indexOf(item), item.ariaExpanded === 'true'];
  const go = (target) => focusItem(tree, target);
  const action = {
    ArrowDown: () => go(items[at + 1]), ArrowUp: () => go(items[at - 1]), Home: () => go(items[0]),
    End: () => go(items.at(-1)), Enter: () => item.firstChild.click(), ' ': () => item.firstChild.click(),
    ArrowRight: () => (isOpen ? go(items[at + 1]) : fold(item, true)),
    ArrowLeft: () => (isOpen ? fold(item, false) : go(item.parentElement.closest('[role=treeitem]'))),
  }[event.key];
  if (!action || event.altKey) return;
  event.preventDefault();
  action();
}

/** `choose(node, mark)` gets the element that shows the node's policy. Branches are made when they are first opened. */
function namespaceTree(roots, chosenName, signal, choose) {
  const tree = h('ul.tree', { role: 'tree', 'aria-label': 'Namespaces', onkeydown: (event) => treeKey(event, tree) });
  const isSmall = size({ children: roots }) <= unfoldedRowsMax;
  const leadsToChosen = (node) => `${chosenName}/`.startsWith(`${node.namespace}/`);

  function addRows(group, nodes) {
    const count = Math.max(rowsAtOnce, nodes.slice(0, 10 * rowsAtOnce).findIndex(leadsToChosen) + 1);
    const [items, rest] = [nodes.slice(0, count).map(item), nodes.slice(count)];
    const onclick = () => {
      more.remove();
      focusItem(tree, addRows(group, rest));
    };
    const more = h('li', { role: 'treeitem', tabindex: -1, 'aria-selected': 'false' },
      h('div.node.note', { onclick }, `Show more (${number(rest.length)} left)`));
    group.append(...items, ...(rest.length ? [more] : []));
    return items[0];
  }

  function item(node) {
    const [mark, group] = [h('span'), h('ul', { role: 'group' })];
    const onclick = (event) => {
      const isTwist = event.target.matches('.twist');
      fold(element, !isTwist || element.ariaExpanded !== 'true');
      focusItem(tree, element);
      if (isTwist) return;
      for (const other of tree.querySelectorAll('[aria-selected=true]')) other.ariaSelected = 'false';
      element.ariaSelected = 'true';
      choose(node, mark);
    };
    const element = h('li', {
      role: 'treeitem', tabindex: -1, 'aria-selected': String(node.namespace === chosenName),
      'aria-expanded': node.children.length > 0 && 'false',
      onfold: () => group.firstChild || addRows(group, node.children),
    }, h('div.node', { onclick }, h('span.twist'), h('span.name', { dir: 'auto' }, node.name), mark,
      h('span.note', {}, number(node.subtree_count))), node.children.length > 0 && group);
    readPolicies(node.namespace, signal).then(
      (found) => fill(mark, policyBadge(found)), () => fill(mark, badge('policy unknown')));
    if (isSmall || leadsToChosen(node)) fold(element, true);
    if (node.namespace === chosenName) choose(node, mark);
    return element;
  }

  addRows(tree, roots);
  (tree.querySelector('[aria-selected=true]') ?? tree.firstChild).tabIndex = 0;
  return tree;
}

async function namespaceDetail(node, mark, signal, reload) {
  const { namespace } = node;
  const [{ policy, subtrees }, { standards }] = await Promise.all([
    readPolicies(namespace, signal), get('/api/v1/namespaces', { namespace, inherit: true }, signal),
  ]);
  // A standard comes without the metadata that tells whether its title is derived.
  const memories = await Promise.all(standards.map((found) => optional(readMemory(found.standard_id, signal))));
  const pattern = `${namespace}/**`;
  const subtreePolicy = subtrees.find((found) => found.namespace === pattern)?.governance;
  fill(mark, policyBadge({ policy, subtrees }));
  const inherited = (found) => found.namespace !== pattern && h('section.part-of', {},
    h('h3', {}, 'Inherited from ', h('code', {}, found.namespace)), policyFacts(found.governance));
  const standard = (found, index) => h('li', {}, badge(found.namespace), ' ',
    memoryLink(found.standard_id, found.title ? shown(memories[index] ?? found).title ?? shortID(found.standard_id) : found.warning),
    h('p.note', { dir: 'auto' }, shortened(found.content ?? '', 300)));
  return card(namespace,
    h('p.note', {}, h('a', { href: place('memories', { namespace }) }, counted(node.count, 'memory', 'memories'),
      ` here, and ${number(node.subtree_count - node.count)} below`)),
    h('section.part-of', {}, h('h3', {}, 'Policy'),
      policy ? policyFacts(policy) : h('p', {}, 'None for this namespace alone.'),
      button(policy ? 'Change the policy' : 'Set a policy', () => editPolicy(namespace, policy, reload))),
    h('section.part-of', {}, h('h3', {}, 'Policy of ', h('code', {}, pattern)),
      subtreePolicy && policyFacts(subtreePolicy),
      h('p.note', {}, 'A subtree policy applies here and in every namespace below. A request must pass every policy.'),
      button(subtreePolicy ? 'Change the subtree policy' : 'Set a subtree policy',
        () => editPolicy(pattern, subtreePolicy, reload))),
    subtrees.map(inherited),
    h('section.part-of', {}, h('h3', {}, 'Standards that agents are shown here'),
      standards.length ? h('ul.stack', {}, standards.map(standard)) : h('p.note', {}, 'None, here or above.')));
}

export function namespacesView(parameters, signal) {
  let chosenName = parameters.name;
  const [branches, detail] = [h('div'), h('div', { tabindex: -1 }, h('div.card', {},
    empty('No namespace is chosen', 'Choose one to see who may write there.')))];
  const showDetail = loader(detail, signal, (asking, node, mark) =>
    namespaceDetail(node, mark, asking, () => showDetail(node, mark).then(() => detail.focus())));
  const choose = (node, mark) => {
    chosenName = node.namespace;
    history.replaceState(null, '', place('namespaces', { name: chosenName }));
    showDetail(node, mark);
  };
  const showTree = loader(branches, signal, async (asking, prefix) => {
    const { tree, truncated } = await get('/api/v1/taxonomy', { prefix, limit: namespacesMax }, asking);
    if (!tree.subtree_count) return empty('No namespaces', 'A namespace begins with its first memory.');
    return [
      truncated && h('p.notice.warn', {}, `These are the ${number(namespacesMax)} largest. Name a branch to see others.`),
      namespaceTree(tree.namespace ? [{ ...tree, name: tree.namespace }] : tree.children, chosenName, asking, choose),
    ];
  });
  const branch = h('input', {
    placeholder: 'Show one branch, such as acme/eng', 'aria-label': 'Branch', spellcheck: 'false',
    onchange: () => showTree(branch.value.trim() || undefined),
  });
  showTree();
  return h('div.page', {}, heading('Namespaces', 'Where memories are kept, and who may change them.'),
    h('div.halves', {}, h('div.card', {}, branch, branches), detail));
}
