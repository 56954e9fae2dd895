// Shows a value as text, indented JSON, hex or image.
import { h, raw, shown, toHex, toText } from './frame.js';

export const SHOWN_BYTES = 65536;

/** No SVG: it can hold scripts. @param {Bytes} bytes */
export function imageType(bytes) {
  const start = toHex(bytes.subarray(0, 12));
  return Object.entries({
    'image/png': /^89504e470d0a1a0a/, 'image/jpeg': /^ffd8ff/, 'image/gif': /^474946383[79]61/,
    'image/webp': /^52494646.{8}57454250/,
  }).find(([, signature]) => signature.test(start))?.[0];
}

/** Null unless it is text. A cut may split the last character. @param {Bytes} bytes @param {boolean} cut */
export const textOf = (bytes, cut) => (cut ? [0, 1, 2, 3] : [0])
  .reduce((/** @type {string | null} */ text, less) => text ?? toText(bytes.subarray(0, bytes.length - less)), null);

/** @param {string} text @param {boolean} cut */
function isJson(text, cut) {
  if (cut) return /^\s*(\{\s*"|\[\s*[-\d"[{tfn])/.test(text);
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

/** The formats that suit a value, the best first. @param {Bytes} bytes @param {boolean} cut */
export function formatsOf(bytes, cut) {
  const text = textOf(bytes, cut);
  if (imageType(bytes)) return ['Image', 'Hex', 'Text'];
  if (text === null || text.includes('\0')) return ['Hex', 'Text'];
  return isJson(text, cut) ? ['JSON', 'Text', 'Hex'] : ['Text', 'Hex'];
}

/** Changes only whitespace, so numbers keep all digits. @param {string} text */
function indent(text) {
  let depth = 0;
  const line = () => (depth > 12 ? '' : `\n${'  '.repeat(Math.max(0, depth))}`);
  return text.replace(/"(?:[^"\\]|\\.)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[ \t\r\n]+/gs, (token) => {
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
    if (token.length > 1 && token[0] === '"') return token;
    if (/^[{[,]$/.test(token)) return token + line();
    return /^[}\]]$/.test(token) ? line() + token : token === ':' ? ': ' : token.replace(/\s/g, '');
  });
}

/** @param {Bytes} bytes */
const dump = (bytes) => Array.from({ length: Math.ceil(bytes.length / 16) }, (_, row) => {
  const part = bytes.subarray(row * 16, row * 16 + 16);
  const digits = toHex(part).replace(/../g, '$& ').padEnd(48);
  return `${(row * 16).toString(16).padStart(4, '0')}  ${digits} ${raw(part).replace(/[^ -~]/g, '.')}`;
}).join('\n');

/** @param {string} label @param {Bytes} bytes @param {boolean} cut @param {string} format any but Image */
export function formatted(label, bytes, cut, format) {
  const text = textOf(bytes, cut);
  return h('pre', { class: format === 'Hex' ? 'value hex' : 'value', tabindex: 0, role: 'group', 'aria-label': label },
    format === 'Hex' ? dump(bytes) : shown(format === 'JSON' ? indent(text ?? '') : text ?? bytes, true));
}
