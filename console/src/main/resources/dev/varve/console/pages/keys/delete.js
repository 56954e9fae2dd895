// The dialogs that delete a key, or all keys with a prefix.
import { dialog, h, json, keyWords, note, plural, prefixWords, problem, raw, render, send } from './frame.js';
import { bestRepository, undoAfter, undoBefore } from './undo.js';

/** @param {Bytes} key */
export const deleteKey = (key) => dialog({
  title: 'Delete key',
  submit: 'Delete',
  danger: true,
  body: h('p', 'mono', key),
  action: () => ({ call: { method: 'DELETE', path: 'v1/key', query: { key } }, varve: ['del', ...keyWords(key)] }),
  run: ({ call }) => json(call),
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
  let counted = false;
  /** @type {string | null} */
  let revision = null;
  const repository = bestRepository(closed.signal);
  const query = { prefix, count_only: true, types: true, timeout: '10m' };
  Promise.all([json({ path: 'v1/keys', query, signal: closed.signal }), repository]).then(([{ count }, best]) => {
    counted = true;
    render(status, note('warn', h('strong', null, plural(count, 'key')), ' will be deleted.'),
      undoBefore(best, prefix));
  }, (error) => render(status, problem(error)));
  const done = await dialog({
    title: 'Delete prefix',
    submit: 'Delete',
    danger: true,
    body: [h('p', null, 'All keys that begin with ', h('strong', 'mono', prefix)), status],
    action: () =>
      ({ call: { method: 'DELETE', path: 'v1/keys', query: { prefix } }, varve: ['del', ...prefixWords(prefix)] }),
    async run({ call }) {
      if (counted) revision = (await send(call)).headers.get('Varve-Revision');
      return counted;
    },
  });
  closed.abort();
  return done ? { undo: undoAfter(await repository, prefix, revision) } : null;
}
