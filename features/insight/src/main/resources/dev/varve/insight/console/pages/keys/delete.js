// The dialogs that delete a key, or all keys with a prefix.
import { button, dialog, h, json, keyWords, note, plural, prefixWords, problem, raw, render, send } from './frame.js';
import { bestRepository, undoAfter, undoBefore } from './undo.js';

/** @param {Bytes} key */
export const deleteKey = (key) => dialog({
  title: 'Delete key',
  submit: 'Delete',
  danger: true,
  body: h('p', 'mono', key),
  action: () => ({ call: { method: 'DELETE', path: 'v1/key', query: { key } }, varve: ['del', ...keyWords(key)] }),
  run: ({ call }) => json(call).then(() => 'The key is deleted.'),
});

/** Returns null if nothing was deleted, and otherwise how to undo it. @param {Bytes} prefix */
export async function deletePrefix(prefix) {
  if (/^@redis-db\/\d{1,10}$/.test(raw(prefix))) { // The server would refuse it, but only after the count.
    await dialog({
      title: 'Delete prefix',
      body: note('warn', h('strong', 'mono', prefix), ' may cover several Redis databases. ',
        'Add a slash after the number of the database.'),
    });
    return null;
  }
  const status = h('div', { class: 'stack', role: 'status' }, note('', 'Counting the keys…'));
  const closed = new AbortController();
  /** The number of keys that the user has seen; null while they are counted. @type {number | null} */
  let counted = null;
  /** True while the user insists on a delete of more keys. */
  let anyway = false;
  /** @type {string | null} */
  let revision = null;
  const repository = bestRepository(closed.signal);
  const grown = h('div', { class: 'stack', role: 'alert' });
  const countKeys = () => json({
    path: 'v1/keys', query: { prefix, count_only: true, timeout: '10m' }, signal: closed.signal,
  });
  Promise.all([countKeys(), repository]).then(([{ count }, best]) => {
    counted = count;
    render(status, note('warn', h('strong', null, plural(count, 'key')), ' will be deleted.'),
      undoBefore(best, prefix));
  }, (error) => render(status, problem(error)));

  function insist() {
    anyway = true;
    status.closest('form')?.requestSubmit();
    anyway = false;
  }

  /** Whether keys were added while the dialog was open. @param {number} seen */
  async function hasGrown(seen) {
    const { count } = await countKeys();
    render(grown, count > seen && h('div', 'note bad head',
      h('p', null, `The prefix has ${plural(count, 'key')} now, so it is in use. Nothing was deleted.`),
      button('Delete anyway', insist, 'danger')));
    return count > seen;
  }

  const done = await dialog({
    title: 'Delete prefix',
    submit: 'Delete',
    danger: true,
    body: [h('p', null, 'All keys that begin with ', h('strong', 'mono', prefix)), status, grown],
    action: () =>
      ({ call: { method: 'DELETE', path: 'v1/keys', query: { prefix } }, varve: ['del', ...prefixWords(prefix)] }),
    async run({ call }) {
      if (counted === null || (!anyway && await hasGrown(counted))) return false;
      revision = (await send(call)).headers.get('Varve-Revision');
      return 'The keys are deleted.';
    },
  });
  closed.abort();
  return done ? { undo: undoAfter(await repository, prefix, revision) } : null;
}
