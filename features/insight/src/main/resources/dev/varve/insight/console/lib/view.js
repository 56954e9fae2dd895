// What a page gets from the frame: its place, its address, and polling that ends when the user leaves.
import { ApiError, json, queryText } from './api.js';
import { percentDecode } from './bytes.js';
import { h, render } from './dom.js';
import { problem } from './ui.js';

/** The address of a view, such as `#/keys?prefix=app/`. @param {string} page @param {Query} [query] */
export const href = (page, query) => `#/${page}${queryText(query)}`;

function parse(hash = location.hash) {
  const [, page, query = ''] = /^#?\/?([^?]*)(?:\?(.*))?/.exec(hash) ?? [];
  const pairs = query.split('&').filter(Boolean).map((pair) => pair.split(/=(.*)/));
  return { hash, page, query: Object.fromEntries(pairs.map(([name, value = '']) => [name, percentDecode(value)])) };
}

let parsed = parse();
export const address = () => (parsed = parsed.hash === location.hash ? parsed : parse());

export class View {
  /** The content of the page. */
  root = h('div', 'stack');
  /** The place for buttons beside the title. */
  tools = h('div', 'row');
  errors = h('div', { class: 'stack', role: 'alert' });
  /** Called when parameters change. If null, the page starts again. @type {(() => void) | null} */
  onchange = null;
  /** @type {Map<unknown, HTMLElement>} */
  #failures = new Map();

  /** @param {string} page @param {AbortSignal} signal aborts when the user leaves the page */
  constructor(page, signal) {
    this.page = page;
    this.signal = signal;
  }

  /** A parameter of the address. @param {string} name @returns {Uint8Array | undefined} */
  bytes = (name) => address().query[name];

  /** A parameter of the address, or ''. @param {string} name */
  text = (name) => new TextDecoder().decode(this.bytes(name));

  /** The current address with changed parameters; null removes one. @param {Query} changes */
  href = (changes) => href(this.page, { ...address().query, ...changes });

  /**
   * Changes parameters, unless the user has left the page.
   * @param {Query} changes @param {boolean} [replace] adds no step for the back button
   */
  go = (changes, replace) => this.signal.aborted || location[replace ? 'replace' : 'assign'](this.href(changes));

  /** @param {string} path @param {Query} [query] */
  get = (path, query) => json({ path, query, signal: this.signal });

  /** Links that choose a parameter. The first is the default. @param {string} name @param {string[][]} options */
  tabs(name, options) {
    const chosen = options.find(([value]) => value === this.text(name)) ?? options[0];
    return h('div', { class: 'tabs', key: name }, options.map((option, i) => h('a', {
      href: this.href({ [name]: i ? option[0] : null }), 'aria-current': option === chosen,
    }, option[1])));
  }

  /**
   * Runs a task now, and then every `ms` while the tab is visible. Errors appear above the content, which stays. The
   * task is repeated after an outage and while a right is missing, but not after another refusal.
   * @param {(working: () => void) => Promise<unknown>} task a long one calls `working` to remove its last error
   * @param {number | (() => number)} [ms] 0 for a task that has to succeed only once
   * @returns {() => void} runs the task again at once; runs never overlap
   */
  poll(task, ms = 0) {
    let timer = 0;
    let running = false;
    let due = false;
    /** @param {HTMLElement} [failure] */
    const show = (failure) => {
      if (failure) this.#failures.set(task, failure);
      else this.#failures.delete(task);
      const distinct = new Map([...this.#failures.values()].map((p) => [p.textContent, p.cloneNode(true)]));
      render(this.errors, [...distinct.values()]);
    };
    const run = async () => {
      clearTimeout(timer);
      due = true;
      if (running || document.hidden || this.signal.aborted) return;
      running = true;
      due = false;
      let pause;
      try {
        await task(show);
        show();
        pause = typeof ms === 'number' ? ms : ms();
      } catch (error) {
        if (this.signal.aborted) return;
        const status = error instanceof ApiError ? error.status : 400;
        if (status) show(problem(error));
        if (!(error instanceof ApiError)) reportError(error);
        pause = status && status < 500 && ![401, 403, 429].includes(status) ? 0 : 2000;
      }
      running = false;
      if (due || pause) timer = setTimeout(run, due ? 0 : pause);
    };
    document.addEventListener('visibilitychange', () => due && run(), { signal: this.signal });
    queueMicrotask(run);
    return run;
  }
}
