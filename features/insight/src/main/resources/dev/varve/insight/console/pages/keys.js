// The page Keys: a tree beside the chosen key.
import { deletePrefix } from './keys/delete.js';
import { edit } from './keys/edit.js';
import { button, dialog, h, href, link, may, needs, prefixes, region, render, some, toBytes } from './keys/frame.js';
import { keyInput, same, typed, untyped } from './keys/notation.js';
import { databasePrefix, place } from './keys/place.js';
import { STEP, tree } from './keys/tree.js';
import { value } from './keys/value.js';

/** @param {View} view */
export function show(view) {
  if (!prefixes('read').length) return view.root.append(needs('read'));
  let [typing, searched] = [0, ''];
  const search = keyInput({
    type: 'search', 'aria-label': 'Search by prefix', placeholder: 'Search by prefix',
    oninput() {
      clearTimeout(typing);
      typing = setTimeout(find, 200);
      tools();
    },
  });
  function find() {
    clearTimeout(typing);
    searched = typed(untyped(search.value));
    view.go({ ...STEP, prefix: untyped(searched) }, true);
  }
  const database = h('input', { type: 'number', class: 'database', min: 0, max: 99999, required: true, oninput() {
    if (database.validity.valid) view.go({ ...STEP, prefix: databasePrefix(database.valueAsNumber) }, true);
  } });
  const finder = h('div', 'row finder', search, h('label', 'row', h('small', null, 'Redis database'), database));
  const undo = h('div', { class: 'stack', role: 'status' });
  const hint = h('small', null, '\\xNN stands for one byte. To search for that text itself, type \\x5cxNN.');
  const list = h('div', 'stack');
  const pane = region('Chosen key', 'chosen');
  view.root.append(undo, h('div', 'split', region('Tree', 'tree', finder, hint, list), pane));

  const showTree = tree(view, list);
  const showValue = value(view, pane, changed);
  function changed() {
    showTree(true);
    showValue();
  }

  async function create() {
    if (search.value !== searched) find();
    const { folder } = place(view);
    const key = await edit(may('write', folder) ? folder : toBytes(prefixes('write')[0]), true);
    if (!key) return;
    view.go({ ...STEP, prefix: null, key });
    changed();
  }

  async function remove() {
    if (search.value !== searched) find();
    const { prefix, folders } = place(view);
    const deleted = await deletePrefix(prefix);
    if (!deleted) return;
    if (deleted.undo && view.signal.aborted) dialog({ title: 'Prefix deleted', body: deleted.undo, keep: true });
    else render(undo, deleted.undo);
    if (same(prefix, place(view).prefix)) {
      view.go({ ...STEP, prefix: folders.findLast((path) => path.length < prefix.length) }, true);
    }
    changed();
  }

  /** The buttons follow the search field, which is ahead of the address while the user types. */
  function tools() {
    const prefix = untyped(search.value);
    render(view.tools, may('read', prefix) && link('Watch', href('live', { prefix: some(prefix) })),
      prefix.length > 0 && may('write', prefix) && h('span', null, button('Delete prefix', remove, 'danger')),
      prefixes('write').length > 0 && button('New key', create, 'primary'));
  }

  function controls() {
    const { prefix, database: number } = place(view);
    if (searched !== typed(prefix)) search.value = searched = typed(prefix);
    if (database.valueAsNumber !== number) database.valueAsNumber = number;
    hint.hidden = !search.value.includes('\\x');
    tools();
  }
  controls();
  view.onchange = () => {
    controls();
    showTree(false);
    showValue();
  };
}
