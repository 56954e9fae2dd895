// How any bytes are typed into a text field, and read back without loss.
import { TIME_UNITS, h, pieces, printable, toBytes, toHex, toText } from './frame.js';

/** @param {Bytes} a @param {Bytes} b */
export const same = (a, b) => a.length === b.length && a.every((byte, i) => byte === b[i]);

/**
 * Writes invisible characters and invalid bytes as `\xNN`, and a backslash only if it would begin that form.
 * @param {Bytes} bytes @param {boolean} [lines]
 */
export function typed(bytes, lines) {
  /** @param {string} escape @param {string} [code] */
  const inHex = (escape, code) => ({ '\\t': '\\x09', '\\n': '\\x0a', '\\r': '\\x0d' })[escape]
    ?? toHex(String.fromCodePoint(parseInt(code ?? '', 16))).replace(/../g, '\\x$&');
  return pieces(bytes, lines).map((part, i) => (i % 2 ? part.replace(/\\[tnr]|\\u\{(\w+)\}/g, inHex)
    : part.replace(/\\(?=x[\da-fA-F]{2})/g, '\\x5c'))).join('');
}

/** @param {string} text */
export const untyped = (text) => Uint8Array.from(text.split(/\\x([\da-fA-F]{2})/)
  .flatMap((part, i) => (i % 2 ? parseInt(part, 16) : [...toBytes(part)])));

/** @param {Record<string, any>} attributes */
export const keyInput = (attributes) =>
  h('input', { class: 'mono', autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes });

/** @param {Record<string, any>} [attributes] */
export const durationInput = (attributes) =>
  h('input', { pattern: '[0-9]+(ms|s|m|h|d)', title: 'Such as 30s, 12h or 7d', placeholder: 'never', ...attributes });

/** A time for that field, in the largest unit that is right to half a percent. @param {number} ms */
export function typedDuration(ms) {
  const [length, unit] = TIME_UNITS.find(([each]) => Math.abs(Math.round(ms / each) * each - ms) <= ms / 200)
    ?? [1e3, 's'];
  return `${Math.max(1, Math.round(ms / length))}${unit[0]}`;
}

/** @param {string} text */
function fromHex(text) {
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 || /[^\da-f]/i.test(digits)) throw new Error('Hex needs two digits 0-9 or a-f for each byte.');
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/** @param {Bytes} bytes */
const withoutCr = (bytes) => toText(bytes)?.replace(/\r\n?/g, '\n') ?? ''; // A text area cannot hold a CR.

/** @type {Record<string, Notation>} */
export const NOTATIONS = {
  Text: { write: withoutCr, read: toBytes },
  'Text with CR LF': { write: withoutCr, read: (text) => toBytes(text.replaceAll('\n', '\r\n')) },
  'Text with \\xNN': { write: (bytes) => typed(bytes, true), read: untyped },
  Hex: { write: (bytes) => toHex(bytes).replace(/../g, '$& ').replace(/(.{47}) /g, '$1\n'), read: fromHex },
};

/** @param {string} name @param {Bytes} bytes */
export const holds = (name, bytes) => same(NOTATIONS[name].read(NOTATIONS[name].write(bytes)), bytes);

/** The simplest notation that shows every byte. @param {Bytes} bytes */
export function notationFor(bytes) {
  const text = toText(bytes);
  if (text === null) return 'Hex';
  const visible = printable(text.replace(/[\t\r\n\u200d]/g, '')) !== null;
  return Object.keys(NOTATIONS).slice(visible ? 0 : 2).find((name) => holds(name, bytes)) ?? 'Hex';
}
