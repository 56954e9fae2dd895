// Keys and values are bytes. This module converts them, and makes every byte visible.

/** @typedef {string | Uint8Array} Data Bytes, or a string that stands for its UTF-8. */

const utf8 = new TextEncoder();
const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const INVISIBLE = /([\p{Cc}\p{Cs}\p{Cf}\p{Zl}\p{Zp}\u115f\u1160\u3164\uffa0])/u;

/** @param {Data} data */
export const toBytes = (data) => (typeof data === 'string' ? utf8.encode(data) : data);

/** Returns null if the bytes are not valid UTF-8. @param {Data} data */
export function toText(data) {
  try {
    return typeof data === 'string' ? data : strict.decode(data);
  } catch {
    return null;
  }
}

/** Returns null unless the data is text without invisible characters. @param {Data} data */
export function printable(data) {
  const text = toText(data);
  return text === null || INVISIBLE.test(text) ? null : text;
}

/** @param {Data} data */
export const toHex = (data) => Array.from(toBytes(data), (b) => b.toString(16).padStart(2, '0')).join('');

/** @param {string} text */
export const fromBase64 = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));

/** Reads the member `name` or `name64` of an answer. @param {any} json @param {string} name */
export function member(json, name) {
  if (typeof json[`${name}64`] === 'string') return fromBase64(json[`${name}64`]);
  return typeof json[name] === 'string' ? toBytes(json[name]) : null;
}

/** Bytes as a string with one character each. @param {Data} data */
export const raw = (data) => toBytes(data).reduce((text, b) => text + String.fromCharCode(b), '');

/** @param {Data} data */
export const percentEncode = (data) => raw(data)
  .replace(/[^\w.~/:-]/g, (c) => `%${c.charCodeAt(0).toString(16).padStart(2, '0').toUpperCase()}`);

/** @param {string} text */
export const percentDecode = (text) => Uint8Array.from(text.split(/(%[\da-f]{2})/i)
  .flatMap((part, i) => (i % 2 ? [parseInt(part.slice(1), 16)] : [...toBytes(part)])));

/** Decodes UTF-8. An invalid byte B becomes the lone surrogate U+DC00 + B. @param {Uint8Array} bytes */
function decode(bytes) {
  let text = '';
  for (let i = 0; i < bytes.length;) {
    const b = bytes[i];
    const length = b < 0xe0 ? 2 : b < 0xf0 ? 3 : 4;
    const tail = bytes.subarray(i + 1, i + length);
    const c = b < 0x80 ? String.fromCharCode(b)
      : b > 0xc1 && b < 0xf5 && tail.every((t) => t >> 6 === 2) && toText(bytes.subarray(i, i + length));
    text += c || String.fromCharCode(0xdc00 + b);
    i += c && b >= 0x80 ? length : 1;
  }
  return text;
}

/**
 * Splits data into text (even indexes) and escapes for invisible characters and invalid bytes (odd indexes).
 * @param {Data} data
 * @param {boolean} [lines] keeps line feeds and tabs
 */
export function pieces(data, lines) {
  const text = toText(data) ?? decode(toBytes(data));
  if (!INVISIBLE.test(text)) return [text];
  const result = [''];
  text.split(INVISIBLE).forEach((part, i) => {
    if (i % 2 === 0 || (lines && /[\n\t]/.test(part))) {
      result[result.length - 1] += part;
      return;
    }
    const code = part.codePointAt(0) ?? 0;
    const escape = { 9: '\\t', 10: '\\n', 13: '\\r' }[code]
      ?? (code < 0x80 || code >> 8 === 0xdc ? `\\x${toHex(Uint8Array.of(code))}` : `\\u{${code.toString(16)}}`);
    if (result.length > 1 && result.at(-1) === '') result[result.length - 2] += escape;
    else result.push(escape, '');
  });
  return result;
}

/** Returns data as one line with escapes, for labels. @param {Data} data */
export const escaped = (data) => pieces(data).join('');
