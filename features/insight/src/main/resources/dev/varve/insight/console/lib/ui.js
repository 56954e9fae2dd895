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

/** Removes the toast after some seconds in a visible tab. */
function fadeToast() {
  clearTimeout(toastTimer);
  if (!document.hidden) toastTimer = setTimeout(() => render(byId('toast')), 6000);
}
document.addEventListener('visibilitychange', fadeToast);

/** Reports a success. Without a text, it removes the last report. @param {...Child} text */
export function toast(...text) {
  render(byId('toast'), text);
  fadeToast();
}

/** A dialog with a sent request, or with a result that must be read. Only its own button can close it. */
const HELD = 'dialog[closedby=none]';

addEventListener('beforeunload', (event) => document.querySelector(HELD) && event.preventDefault());

/** Closes the dialogs that have sent nothing. */
export function dismissDialogs() {
  for (const box of document.querySelectorAll('dialog')) if (!box.matches(HELD)) box.close();
}

/**
 * Opens a modal form. Nothing closes it while `run` is under way, because a sent request cannot be cancelled. An error
 * of `run` appears in the dialog. A success closes it, and appears as a toast.
 * @param {object} options
 * @param {string} options.title
 * @param {Child} [options.body]
 * @param {() => Action} [options.action] called after each input; its commands are shown
 * @param {string} [options.submit] the label of the main button; without it, the dialog has only "Close"
 * @param {string} [options.close] the label of the other button
 * @param {boolean} [options.danger]
 * @param {boolean} [options.keep] for a result that is shown only once: Escape and Back do not close it
 * @param {(action: Action) => unknown} [options.run] may return the text of the toast, or false to stay open
 * @returns {Promise<boolean>} whether `run` has succeeded
 */
export function dialog({ title, body, action, submit, close = submit ? 'Cancel' : 'Close', danger, keep, run }) {
  const fields = h('fieldset', 'stack', body);
  const shell = h('div', 'stack');
  const result = h('div', { class: 'stack', role: 'alert' });
  const main = h('button', danger ? 'primary danger' : 'primary', submit);
  const cancel = button(close, () => end(false));
  const box = h('dialog', { 'aria-label': title },
    h('form', { class: 'stack', onsubmit, oninput: refresh, onclick: refresh },
      h('h2', null, title), fields, shell, result, h('div', 'row end', cancel, submit && main)));
  /** @type {(succeeded: boolean) => void} */
  let resolve;

  function refresh() {
    try {
      render(shell, action && commands(action()));
    } catch { // The input is incomplete. Submitting shows why.
      render(shell);
    }
  }

  /** @param {boolean} waiting */
  function wait(waiting) {
    box.setAttribute('closedby', waiting || keep ? 'none' : 'closerequest');
    fields.disabled = cancel.disabled = waiting;
    main.ariaDisabled = waiting ? 'true' : null;
    render(result, waiting && note('', 'Waiting for the server. The request is sent, and cannot be cancelled.'));
  }

  /** @param {boolean} succeeded */
  function end(succeeded) {
    box.close();
    box.remove();
    resolve(succeeded);
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (main.ariaDisabled) return;
    const focused = /** @type {HTMLElement} */ (document.activeElement);
    main.focus(); // A disabled field would lose the focus.
    wait(true);
    toast();
    try {
      const outcome = await run?.(/** @type {Action} */ (action?.()));
      if (outcome !== false) {
        toast(typeof outcome === 'string' ? outcome : `${title}: done.`);
        end(true);
        return;
      }
      wait(false);
    } catch (error) {
      // The change may have been made, so there is nothing left to cancel.
      if (error instanceof ApiError && (error.status === 0 || error.status >= 500)) {
        keep = true;
        cancel.textContent = 'Close';
      }
      wait(false);
      render(result, problem(error));
    }
    if (focused.localName !== 'button') focused.focus(); // A second Enter must not press a button such as Replace.
    result.scrollIntoView({ block: 'nearest' });
    refresh();
  }

  // Safari does not know `closedby`, and lets a page refuse only the first Escape.
  box.oncancel = () => !box.matches(HELD);
  box.onclose = () => (box.isConnected && box.matches(HELD) ? box.showModal() : end(false));
  document.body.append(box);
  wait(false);
  refresh();
  box.showModal();
  if (!keep && !box.querySelector('input, select, textarea')) (submit && !danger ? main : cancel).focus();
  return new Promise((settle) => { resolve = settle; });
}
