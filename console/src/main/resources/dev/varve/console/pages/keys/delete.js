// The dialogs that delete a key, or all keys with a prefix.
import { dialog, h, json, keyWords, note, plural, prefixWords, problem, render } from './frame.js';

/** @param {Bytes} key */
export const deleteKey = (key) => dialog({
  title: 'Delete key',
  submit: 'Delete',
  danger: true,
  body: h('p', 'mono', key),
  action: () => ({ call: { method: 'DELETE', path: 'v1/key', query: { key } }, varve: ['del', ...keyWords(key)] }),
  run: ({ call }) => json(call),
});

/** @param {Bytes} prefix */
export async function deletePrefix(prefix) {
  const status = h('div', { class: 'stack', role: 'status' }, note('', 'Counting the keys…'));
  const closed = new AbortController();
  let counted = false;
  json({ path: 'v1/keys', query: { prefix, count_only: true, types: true, timeout: '10m' }, signal: closed.signal })
    .then(({ count }) => {
      counted = true;
      render(status, note('warn', h('strong', null, plural(count, 'key')), ' will be deleted. You cannot undo this.'));
    }, (error) => render(status, problem(error)));
  const done = await dialog({
    title: 'Delete prefix',
    submit: 'Delete',
    danger: true,
    body: [h('p', null, 'All keys that begin with ', h('strong', 'mono', prefix)), status],
    action: () =>
      ({ call: { method: 'DELETE', path: 'v1/keys', query: { prefix } }, varve: ['del', ...prefixWords(prefix)] }),
    run: ({ call }) => counted && json(call),
  });
  closed.abort();
  return done;
}
