// Creates or edits a value. Never overwrites a version that the user has not seen.
import { SHOWN_BYTES, formatted, textOf } from './formats.js';
import { NONE, button, dialog, field, h, json, keyWords, note, printable, problem, render, size } from './frame.js';
import { NOTATIONS, durationInput, holds, keyInput, notationFor, typed, untyped } from './notation.js';
import { fileName, fileOf, read, readString } from './read.js';

/** A larger value would make the text area slow. */
const EDITED_BYTES = 262144;

/**
 * The commands name a file in place of a large value. Without `etag`, the key must not exist.
 * @param {Bytes} key @param {Bytes | File} value @param {string} ttl @param {string} [etag] @returns {Action}
 */
export function put(key, value, ttl, etag) {
  const body = value instanceof File || value.length <= SHOWN_BYTES ? value : fileOf(value, fileName(key));
  const piped = !(body instanceof File) && !/^[^-]/.test(printable(body) ?? '');
  const headers = { [etag ? 'If-Match' : 'If-None-Match']: etag ?? '*' };
  return {
    call: { method: 'PUT', path: 'v1/key', query: { key, ttl: ttl || null }, headers, body },
    varve: ['put', ...keyWords(key), ...body instanceof File ? ['--file', `./${body.name}`] : piped ? [] : [body],
      etag ? `--if-match=${etag.replaceAll('"', '')}` : '--if-absent', ...ttl ? [`--ttl=${ttl}`] : []],
    stdin: piped ? body : undefined,
  };
}

/** @param {Bytes | null} start null if the value is too large to edit */
function valueFields(start) {
  let notation = notationFor(start ?? NONE);
  const area = h('textarea', { rows: 9, spellcheck: 'false', value: NOTATIONS[notation].write(start ?? NONE) });
  const file = h('input', { type: 'file' });
  const [areaField, fileField, message] = [field('Value', area), field('File', file), h('div', 'stack')];
  const select = h('select', { onchange: convert, value: start ? notation : 'File' },
    [...start ? Object.keys(NOTATIONS) : [], 'File'].map((name) => h('option', null, name)));
  function convert() {
    const wanted = select.value;
    render(message);
    try {
      if (wanted !== 'File' && wanted !== notation) {
        const bytes = NOTATIONS[notation].read(area.value);
        if (!holds(wanted, bytes)) throw new Error(`“${wanted}” cannot hold these bytes.`);
        area.value = NOTATIONS[notation = wanted].write(bytes);
      }
    } catch (error) {
      select.value = notation;
      render(message, problem(error));
    }
    areaField.hidden = file.required = select.value === 'File';
    fileField.hidden = !file.required;
  }
  convert();
  const value = () => (file.required ? file.files?.[0] ?? new File([], 'FILE') : NOTATIONS[notation].read(area.value));
  return { value, notation: field('Enter as', select), rest: [message, areaField, fileField] };
}

/**
 * Shows what is stored in place of the expected version. Only the button replaces it, so a second Enter does not.
 * @param {Version} stored @param {boolean} expected whether the key was known to exist @param {() => void} replace
 */
function conflict({ value, bytes }, expected, replace) {
  const cut = bytes > SHOWN_BYTES;
  const cause = !expected ? `This key exists${value ? '' : ', as a collection'}`
    : `This key has ${value ? 'changed' : 'another type now'}`;
  return [
    h('div', 'note warn head', h('p', null, `${cause}. Nothing was saved.`), button('Replace', replace, 'danger')),
    value && h('div', 'field', `Stored version, ${size(bytes)}`,
      formatted('Stored version', value, cut, textOf(value, cut) === null ? 'Hex' : 'Text'))];
}

/** Returns the key if it was saved. @param {Bytes} name the key, or the start of a new one @param {boolean} isNew */
export async function edit(name, isNew) {
  /** @type {Version | null} The version that a save overwrites. */
  let seen = isNew ? null : await readString(name, EDITED_BYTES);
  const large = seen !== null && seen.bytes > EDITED_BYTES;
  const fields = valueFields(large ? null : seen?.value ?? NONE);
  const other = h('div', { class: 'stack', role: 'alert' });
  const keyField = keyInput({ required: true, value: typed(name), oninput: () => render(other) });
  const ttl = durationInput();
  const key = () => (isNew ? untyped(keyField.value) : name);
  const expiry = Object.assign(field('Expires in', ttl), { hidden: !isNew });
  const left = () => (expiry.hidden && seen?.deadline ? `${Math.max(1, seen.deadline - Date.now())}ms` : '');
  const keeps = h('small', { hidden: !left() }, 'The key keeps its expiry.');

  /** Submits the form once with the condition of another version. @param {Version} stored */
  function replace(stored) {
    const before = seen;
    seen = stored;
    ttl.form?.requestSubmit();
    seen = before;
  }

  async function refused() {
    const stored = await read(key(), SHOWN_BYTES);
    if (stored) render(other, conflict(stored, seen !== null, () => replace(stored)));
    else {
      seen = null;
      render(other, note('warn', 'Not saved: the key is gone. Save again to create it.'));
      expiry.hidden = false;
    }
    keeps.hidden = !expiry.hidden || !stored?.deadline;
    return false;
  }

  return await dialog({
    title: isNew ? 'New key' : 'Edit value',
    submit: 'Save',
    body: [isNew ? field('Key', keyField, 'Write any byte as \\xNN.') : h('p', 'mono', name),
      large && note('', 'The value is too large to edit here. Download it, change the file, and choose that.'),
      h('div', 'row', fields.notation, expiry), fields.rest, other, keeps],
    action: () => put(key(), fields.value(), ttl.value || left(), seen?.etag),
    run: ({ call }) => json(call).then(() => 'The key is saved.', (error) => {
      if (error.status !== 412) throw error;
      return refused();
    }),
  }) && key();
}
