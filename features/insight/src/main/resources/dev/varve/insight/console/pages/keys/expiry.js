// The dialog that sets or removes the expiry of a key.
import { put } from './edit.js';
import { SHOWN_BYTES } from './formats.js';
import { dialog, field, h, json, printable, raw } from './frame.js';
import { durationInput, typedDuration } from './notation.js';
import { fileName, readString } from './read.js';

/** A later part without items changes only a collection's expiry. @param {Entry} entry @param {string} ttl */
function ofCollection({ key, type }, ttl) {
  const name = printable(key) ? { key: printable(key) } : { key64: btoa(raw(key)) };
  const body = JSON.stringify({
    if: [{ ...name, exists: true }], do: [{ put: { ...name, type, part: 1, items: [], ttl } }],
  });
  return { call: { method: 'POST', path: 'v1/batch', body }, varve: ['batch'], stdin: body };
}

/** A string gets its expiry with a put of the same value. @param {Entry} entry */
export async function setExpiry(entry) {
  const { key } = entry;
  const string = entry.type ? null : await readString(key, SHOWN_BYTES);
  const file = string && string.bytes > SHOWN_BYTES && new File([], fileName(key));
  const left = string ? string.deadline && string.deadline - Date.now() : parseInt(entry.ttl ?? '0');
  let edited = false;
  const ttl = durationInput({
    value: left ? typedDuration(left) : '', oninput: () => { edited = true; },
    ...!string && { required: true, placeholder: null },
  });
  ttl.select();
  return dialog({
    title: 'Set expiry',
    submit: 'Set expiry',
    body: [h('p', 'mono', key), field('Expires in', ttl, ['Such as 30s, 12h or 7d. ',
      string ? 'An empty field removes the expiry.' : 'To remove the expiry, use the Redis command PERSIST.']),
    file && h('small', null, 'The commands need the downloaded value.')],
    action: () => (string ? put(key, file || string.value, ttl.value, string.etag) : ofCollection(entry, ttl.value)),
    async run({ call }) {
      if (!edited) return 'The expiry is unchanged.'; // The field is rounded, and has aged.
      const now = string && await readString(key); // The whole, newest value.
      await json(now ? put(key, now.value, ttl.value, now.etag).call : call);
      return ttl.value ? `The key expires in ${ttl.value}.` : 'The key no longer expires.';
    },
  });
}
