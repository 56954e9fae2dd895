// The parts that pages are made of.
import { ApiError } from './api.js';
import { commands } from './command.js';
import { byId, h, render } from './dom.js';

/** @import { Child } from './dom.js' */
/** @import { Action } from './command.js' */
/** @typedef {'' | 'good' | 'warn' | 'bad'} Tone */

/** @param {Tone} tone @param {...Child} text */
export const note = (tone, ...text) => h('p', `note ${tone}`, text);

/** @param {Tone} tone @param {Child} text */
export const badge = (tone, text) => h('span', `badge ${tone}`, text);

/** @param {...Child} text */
export const empty = (...text) => h('p', 'empty', text);

/** @param {unknown} error */
export const problem = (error) =>
  note('bad', error instanceof Error ? error.message : String(error), ' ', error instanceof ApiError && error.remedy);

/** @param {Child} title @param {Child} tools @param {...Child} content */
export const card = (title, tools, ...content) =>
  h('section', 'card', h('div', 'head', h('h2', null, title), tools && h('div', 'row', tools)), content);

/** @param {string} label @param {HTMLElement} input @param {Child} [hint] */
export const field = (label, input, hint) =>
  h('div', 'field', h('label', 'field', h('span', null, label), input), hint && h('small', null, hint));

/** @param {string} label @param {(event: Event) => unknown} onclick @param {string} [style] primary, danger, small */
export const button = (label, onclick, style) => h('button', { type: 'button', class: style, onclick }, label);

/** @param {([string, Child] | false)[]} pairs */
export const facts = (pairs) =>
  h('dl', 'facts', pairs.map((pair) => pair && h('div', null, h('dt', null, pair[0]), h('dd', null, pair[1]))));

/** Sets the unit of a number apart, so that digits align. @param {string} text */
export function amount(text) {
  const [number, unit] = text.split('\xa0');
  return [number, unit && h('span', /^\w/.test(unit) ? 'unit varies' : 'unit', `\xa0${unit}`)];
}

/**
 * @template T
 * @param {string} label
 * @param {[Child, (row: T) => Child, string?][]} columns title, cell, and classes: `num`, `wide` (not on phones)
 * @param {T[]} rows
 * @param {(row: T) => string} [key] identifies a row across refreshes
 */
export const table = (label, columns, rows, key) =>
  h('div', { class: 'scroll', tabindex: 0, role: 'group', 'aria-label': label }, h('table', { 'aria-label': label },
    h('thead', null, h('tr', null, columns.map(([title, , style]) =>
      h('th', { class: style, scope: 'col' }, title || h('span', 'sr', 'Actions'))))),
    h('tbody', null, rows.map((row) => h('tr', { key: key?.(row) }, columns.map(([, cell, style]) => {
      const content = cell(row);
      return h('td', style, typeof content === 'string' && style?.includes('num') ? amount(content) : content);
    }))))));

let toastTimer = 0;

/** Reports a success for some seconds. @param {...Child} text */
export function toast(...text) {
  render(byId('toast'), text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => render(byId('toast')), 6000);
}

/**
 * Opens a modal form. It closes when `run` succeeds, unless `run` returns false, and shows the error if `run` throws.
 * @param {object} options
 * @param {string} options.title
 * @param {Child} [options.body]
 * @param {() => Action} [options.action] called after each input; its commands are shown
 * @param {string} [options.submit] the label of the main button; without it, the dialog has only "Close"
 * @param {string} [options.close] the label of the other button
 * @param {boolean} [options.danger]
 * @param {(action: Action) => unknown} [options.run]
 * @returns {Promise<boolean>} whether `run` has succeeded
 */
export function dialog({ title, body, action, submit, close = submit ? 'Cancel' : 'Close', danger, run }) {
  const shell = h('div', 'stack');
  const result = h('div', { class: 'stack', role: 'alert' });
  const main = h('button', danger ? 'primary danger' : 'primary', submit);
  const refresh = () => {
    try {
      render(shell, action && commands(action()));
    } catch { // The input is incomplete. Submitting shows why.
      render(shell);
    }
  };
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (main.ariaDisabled) return;
    main.ariaDisabled = 'true';
    render(result);
    try {
      if (await run?.(/** @type {Action} */ (action?.())) !== false) box.close('done');
    } catch (error) {
      if (box.open) render(result, problem(error));
      else toast(problem(error).textContent);
    }
    main.ariaDisabled = null;
    refresh();
  }
  const cancel = button(close, () => box.close());
  const box = h('dialog', { 'aria-label': title },
    h('form', { class: 'stack', onsubmit, oninput: refresh, onclick: refresh },
      h('h2', null, title), body, shell, result, h('div', 'row end', cancel, submit && main)));
  document.body.append(box);
  refresh();
  box.showModal();
  if (!box.querySelector('input, select, textarea')) (submit && !danger ? main : cancel).focus();
  return new Promise((resolve) => box.addEventListener('close', () => {
    box.remove();
    resolve(box.returnValue === 'done');
  }));
}
