// The frame: navigation, login, and the notice of a server that does not answer.
import { base, events, secret, send, setSecret } from './lib/api.js';
import { toBytes } from './lib/bytes.js';
import { byId, h, render } from './lib/dom.js';
import { dateTime, zone } from './lib/format.js';
import { otherNodes } from './lib/peers.js';
import { identify, logIn, loginForm, may, needs, user } from './lib/session.js';
import { button, dismissDialogs, note } from './lib/ui.js';
import { View, address, href } from './lib/view.js';

/** @typedef {{show: (view: View) => unknown, right?: 'monitor' | 'admin'}} Page */

// All pages load at once, so that navigation works while the server is down.
const TITLES = ['Overview', 'Keys', 'Live', 'Load', 'Events', 'Cluster', 'Shards', 'Storage', 'Backups', 'Users'];
const PAGES = TITLES.map((title) => {
  const name = title.toLowerCase();
  /** @type {Promise<Page | null>} */
  const module = import(`./pages/${name}.js`).catch(() => null);
  return { title, name, module };
});

/** How often an open tab asks for the rights of its user. */
const RIGHTS_MS = 5000;

let leave = new AbortController();
/** @type {View | undefined} */
let view;
let known = false;
/** Whether this tab has last worked without a secret. */
let wasOpen = false;
/** The options of `open` that outlast a change of rights. @type {{login?: boolean, reason?: string}} */
let shown = {};
let checkRights = () => {};

/**
 * Starts the page of the address. `changed` starts it again with other rights, and leaves an open dialog alone.
 * @param {{login?: boolean, reason?: string, focus?: boolean, changed?: boolean}} [options]
 */
function open({ login, reason, focus, changed } = {}) {
  leave.abort();
  leave = new AbortController();
  shown = { login, reason };
  if (!changed) dismissDialogs();
  const page = PAGES.find(({ name }) => name === address().page) ?? PAGES[0];
  const current = view = new View(page.name, leave.signal);
  const title = h('h1', { tabindex: -1 }, page.title);
  document.title = `${page.title} · Varve · ${location.host}`;
  render(byId('nav'), PAGES.map((p) => h('a', { href: href(p.name), 'aria-current': p === page && 'page' }, p.title)));
  byId('page').replaceChildren(h('div', 'head', title, current.tools), current.errors, current.root);
  if (focus) title.focus();
  current.poll(async () => {
    // Known rights are enough to start, so a page also opens on a node that has no leader.
    const first = !known;
    if (first) await identify(current.signal);
    const module = await page.module;
    if (current.signal.aborted) return;
    known = true;
    const nobody = !secret() && !user.rights.length;
    if (!nobody) wasOpen = !secret();
    // Without rights, each check counts as a forbidden request. So only a tab that has lost its rights repeats it.
    const pause = nobody && !wasOpen ? 0 : RIGHTS_MS;
    if (pause || !first) checkRights = current.poll(() => identify(current.signal).catch(() => {}), pause);
    render(byId('user'), secret()
      ? [h('span', 'muted', toBytes(user.name)), button('Log out', () => logIn(null), 'small')]
      : !nobody && button('Log in', () => open({ login: true }), 'small'));
    const missing = module?.right && !may(module.right) && needs(module.right);
    if (login || nobody) {
      if (nobody && wasOpen) current.root.append(missing || needs('read'));
      current.root.append(loginForm(reason));
      current.root.querySelector('input')?.focus();
    } else if (missing && !address().page && !changed) location.replace(href('keys'));
    else if (missing) current.root.append(missing);
    else if (module) await module.show(current);
    else current.root.append(note('bad', 'This page could not be loaded. Reload the console.'));
  });
}

let probe = 0;
let offlineSince = '';
const showOffline = () => render(byId('offline'), probe > 0 && note('bad',
  h('strong', null, `${new URL(base).host} does not answer`),
  ` since ${offlineSince}. This page keeps its last data, and continues when the node is back.`, otherNodes()));
addEventListener('hashchange', showOffline);
events.addEventListener('offline', () => {
  if (probe) return;
  probe = setInterval(() => document.hidden || send({ path: 'livez' }).catch(() => {}), 2000);
  offlineSince = dateTime(Date.now()).slice(11);
  showOffline();
});
events.addEventListener('online', () => {
  clearInterval(probe);
  probe = 0;
  showOffline();
});
events.addEventListener('user', () => {
  known = false;
  open({ focus: true });
});
events.addEventListener('rights', () => known && open({ ...shown, changed: true }));
events.addEventListener('forbidden', () => checkRights());
events.addEventListener('refused', () => {
  setSecret(null);
  known = false;
  open({ login: true, reason: 'The server no longer accepts your secret.' });
});
addEventListener('hashchange', () => {
  const same = view?.page === (address().page || 'overview');
  if (same && view?.onchange) view.onchange();
  else open({ focus: true });
});
// The link to the current address changes no fragment, but should leave the login form.
byId('nav').onclick = ({ target }) => {
  if (target instanceof HTMLAnchorElement && target.hash === location.hash) open();
};
byId('skip').onclick = () => document.querySelector('h1')?.focus();
render(byId('zone'), h('small', null, `Times are in ${zone()}.`));
open();
