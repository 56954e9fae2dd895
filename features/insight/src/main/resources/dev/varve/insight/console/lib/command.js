// The curl and varve commands of an action, quoted for bash and zsh. They never contain the secret.
import { base, queryText, secret } from './api.js';
import { printable, toBytes, toHex } from './bytes.js';
import { h } from './dom.js';

/** @typedef {import('./bytes.js').Data} Data */
/**
 * @typedef {object} Action
 * @property {import('./calls.js').Call} call
 * @property {Data[]} [varve] the words after `varve`, unquoted
 * @property {Data} [stdin] the input of `varve`
 */

/** @param {Data} data @param {RegExp} plain */
const octal = (data, plain) => Array.from(toBytes(data), (b) =>
  (plain.test(String.fromCharCode(b)) ? String.fromCharCode(b) : `\\${b.toString(8).padStart(3, '0')}`)).join('');

/** Quotes one word. No word can hold a zero byte: see `keyWords` and `Action.stdin`. @param {Data} data */
export function quote(data) {
  const text = printable(data);
  if (text === null) return `$'${octal(data, /[\w ./:-]/)}'`;
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** The words for a key: in hexadecimal unless it is plain text. The key comes last. @param {Data} key */
export const keyWords = (key) =>
  (/^[^-@]/.test(printable(key) ?? '') ? [key] : ['--key-encoding=hex', toHex(key)]);

/** @param {Data} data */
const pipe = (data) => `printf '${octal(data, /[\w ./:,"{}]/)}' | `;

/** A body that is a file is named, and not included. @param {import('./calls.js').Call} call */
export function curl({ method, path, query, headers = {}, body }) {
  const piped = body !== undefined && !(body instanceof Blob) && printable(body) === null;
  return (piped ? pipe(body) : '') + [
    'curl',
    method && `-X ${method}`,
    secret() && '-H "Authorization: Bearer $VARVE_SECRET"',
    ...Object.entries(headers).map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
    quote(base + path + queryText(query)),
    body instanceof Blob ? `--data-binary ${quote(`@./${body instanceof File ? body.name : 'value'}`)}`
      : body !== undefined && (piped ? '--data-binary @-' : `--data-raw ${quote(body)}`),
  ].filter(Boolean).join(' ');
}

/** @param {Data[]} words @param {Data} [stdin] */
export function varve(words, stdin) {
  const end = words.includes('--') ? words.indexOf('--') : words.length;
  const all = ['varve', ...words.slice(0, end), '--url', base.slice(0, -1), ...words.slice(end)];
  return (stdin === undefined ? '' : pipe(stdin)) + all.map(quote).join(' ');
}

/** @param {string} text @param {string} label such as "Copy the secret" */
export function copyButton(text, label) {
  /** @param {Event} event */
  async function onclick(event) {
    const button = /** @type {HTMLElement} */ (event.currentTarget);
    let copied = true;
    try {
      await navigator.clipboard.writeText(text);
    } catch { // Plain HTTP has no navigator.clipboard.
      const area = h('textarea', { class: 'sr', value: text });
      button.after(area);
      area.select();
      copied = document.execCommand('copy');
      area.remove();
      button.focus();
    }
    button.textContent = copied ? 'Copied' : 'Failed';
    setTimeout(() => { button.textContent = 'Copy'; }, 1500);
  }
  return h('button', { type: 'button', class: 'small', 'aria-label': label, onclick }, 'Copy');
}

/** Shows the commands of an action. A long one is cut, but copied whole. @param {Action} action */
export function commands(action) {
  /** @param {string} name @param {string} text */
  const line = (name, text) => [
    h('pre', { 'data-command': name }, text.length > 600 ? `${text.slice(0, 600)}…` : text),
    copyButton(text, `Copy the ${name} command`)];
  return h('div', 'command', action.varve && line('varve', varve(action.varve, action.stdin)),
    line('curl', curl(action.call)),
    secret() && h('small', null, 'The commands take your secret from the environment variable $VARVE_SECRET.'));
}
