// Builds and updates elements. Data only ever becomes text nodes.
import { pieces } from './bytes.js';

/** @typedef {Node | string | number | Uint8Array | false | null | undefined} Leaf */
/** @typedef {Leaf | Leaf[] | unknown[]} Child */

const HANDLERS = /** @type {const} */ (['onclick', 'oninput', 'onchange', 'onkeydown', 'onsubmit']);

/** @param {unknown[]} children @param {Node[]} [all] */
function nodes(children, all = []) {
  for (const child of children) {
    if (Array.isArray(child)) nodes(child, all);
    else if (child instanceof Node) all.push(child);
    else if (child instanceof Uint8Array) all.push(shown(child));
    else if (child || child === 0) all.push(new Text(pieces(String(child), true).join('')));
  }
  return all;
}

/**
 * Makes an element. `on...`, `value` and `checked` set properties, `style` takes an object, and `key` identifies the
 * element for `render`. Other entries are attributes, unless they are false or null.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Record<string, any> | string | null} [attributes] a string is the class
 * @param {...Child} children
 */
export function h(tag, attributes, ...children) {
  const element = document.createElement(tag);
  element.append(...nodes(children));
  const entries = typeof attributes === 'string' ? { class: attributes } : attributes ?? {};
  for (const [name, value] of Object.entries(entries)) {
    if (/^(on|value$|checked$)/.test(name)) Object.assign(element, { [name]: value });
    else if (name === 'style') for (const property in value) element.style.setProperty(property, value[property]);
    else if (value || value === 0 || value === '') {
      element.setAttribute(name === 'key' ? 'data-key' : name, value === true && !name.includes('-') ? '' : value);
    }
  }
  return element;
}

/**
 * Shows a user's bytes, with marked escapes for invisible characters and invalid UTF-8.
 * @param {import('./bytes.js').Data} data
 * @param {boolean} [lines] keeps line feeds and tabs
 * @returns {HTMLElement}
 */
export const shown = (data, lines) =>
  h('span', 'bytes', pieces(data, lines).map((part, i) => (i % 2 ? h('span', 'esc', part) : part)));

/** The first class tells a div from one that appears before it. @param {Node} node */
const identity = (node) => `${node.nodeName} ${node instanceof HTMLElement
  && (node.dataset.key ?? (node.nodeName === 'DIV' && node.classList[0]))}`;

/**
 * Makes the content of `parent` equal to `children`. It updates the existing nodes in place, so focus, selection and
 * scroll position stay. The new nodes may be discarded: keep no reference to them.
 * @param {Element} parent
 * @param {...Child} children
 */
export function render(parent, ...children) {
  const fresh = nodes(children);
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const node of parent.childNodes) {
    if (!unused.get(identity(node))?.push(node)) unused.set(identity(node), [node]);
  }
  const wanted = fresh.map((node) => update(unused.get(identity(node))?.shift(), node));
  for (const node of [...unused.values()].flat()) node.remove();
  let next = parent.firstChild;
  for (const node of wanted) {
    // A moved node would lose its focus or selection, so the others move. Reading the selection forces a layout.
    const stays = node === next || (node.parentNode === parent
      && (node.contains(document.activeElement) || node.contains(getSelection()?.anchorNode ?? null))
      && next && next.compareDocumentPosition(node) & Node.DOCUMENT_POSITION_FOLLOWING);
    if (stays) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {Node | undefined} old @param {Node} node */
function update(old, node) {
  if (old instanceof HTMLElement && node instanceof HTMLElement) {
    for (const name of old.getAttributeNames()) {
      if (!node.hasAttribute(name) && name !== 'open') old.removeAttribute(name);
    }
    for (const { name, value } of node.attributes) {
      if (old.getAttribute(name) === value) continue;
      if (name === 'style') old.style.cssText = value;
      else old.setAttribute(name, value);
    }
    for (const name of HANDLERS) Object.assign(old, { [name]: node[name] });
    render(old, [...node.childNodes]);
  } else if (old && old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  return old ?? node;
}

/** Returns an element of index.html. @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
