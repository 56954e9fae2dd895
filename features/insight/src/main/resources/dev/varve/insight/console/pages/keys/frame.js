// The shared modules, and the common parts of pages.
import { ApiError } from '../../lib/api.js';
import { commands, keyWords } from '../../lib/command.js';
import { h, render } from '../../lib/dom.js';

export * from '../../lib/api.js';
export * from '../../lib/bytes.js';
export { commands, copyButton, keyWords } from '../../lib/command.js';
export * from '../../lib/dom.js';
export * from '../../lib/format.js';
export * from '../../lib/session.js';
export * from '../../lib/ui.js';
export { href } from '../../lib/view.js';

export const NONE = new Uint8Array();

export const broken = () => Promise.reject(new ApiError(0, { detail: 'The answer broke off.' }));

/** Routes refuse an empty parameter. @param {Bytes} bytes */
export const some = (bytes) => (bytes.length ? bytes : null);

/** @param {Bytes} prefix */
export const prefixWords = (prefix) => (prefix.length ? keyWords(prefix).toSpliced(-1, 0, '--prefix') : []);

/** @param {string} label @param {string} href */
export const link = (label, href) => h('a', { class: 'button', key: label, href }, label);

/** Scrolls up to the top of an element, if that is above the window. @param {Element | null} element */
export const reveal = (element) => element && element.getBoundingClientRect().top < 0 && element.scrollIntoView();

/** @param {Action} action */
export const foldedCommands = (action) => h('details', null, h('summary', null, 'Commands'), commands(action));

/** @param {string} label @param {string} style @param {...Child} content */
export const region = (label, style, ...content) =>
  h('section', { class: `card ${style}`, 'aria-label': label, hidden: style === 'chosen' }, content);

/** Fills the region beside a list. A new choice gets the focus. @type {ShowChosen} */
export function showChosen(root, id, title, closed, content) {
  const before = root.firstChild;
  root.hidden = !id;
  render(root, id && h('div', { class: 'stack', key: id },
    h('div', 'title', h('h2', { tabindex: -1 }, title), h('a', { href: closed }, 'Close')), content));
  if (root.firstChild !== before) root.querySelector('h2')?.focus();
}
