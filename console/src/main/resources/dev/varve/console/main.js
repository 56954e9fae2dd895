// The frame: navigation, login, and the notice of a server that does not answer.
import { base, events, secret, send, setSecret } from './lib/api.js';
import { toBytes } from './lib/bytes.js';
import { byId, h, render } from './lib/dom.js';
import { dateTime, zone } from './lib/format.js';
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

let leave = new AbortController();
/** @type {View | undefined} */
let view;
let known = false;

/** @param {{login?: boolean, reason?: string, focus?: boolean}} [options] */
function open({ login, reason, focus } = {}) {
  leave.abort();
  leave = new AbortController();
  dismissDialogs();
  const page = PAGES.find(({ name }) => name === address().page) ?? PAGES[0];
  const current = view = new View(page.name, leave.signal);
  const title = h('h1', { tabindex: -1 }, page.title);
  document.title = `${page.title} · Varve · ${location.host}`;
  render(byId('nav'), PAGES.map((p) => h('a', { href: href(p.name), 'aria-current': p === page && 'page' }, p.title)));
  byId('page').replaceChildren(h('div', 'head', title, current.tools), current.errors, current.root);
  if (focus) title.focus();
  current.poll(async () => {
    // Known rights are enough to start, so a page also opens on a node that has no leader.
    const asked = identify(current.signal);
    if (known) asked.catch(() => {});
    else await asked;
    known = true;
    const module = await page.module;
    if (current.signal.aborted) return;
    render(byId('user'), secret()
      ? [h('span', 'muted', toBytes(user.name)), button('Log out', () => logIn(null), 'small')]
      : user.rights.length > 0 && button('Log in', () => open({ login: true }), 'small'));
    const missing = module?.right && !may(module.right) && needs(module.right);
    if (login || (!secret() && !user.rights.length)) {
      current.root.append(loginForm(reason));
      current.root.querySelector('input')?.focus();
    } else if (missing && !address().page) location.replace(href('keys'));
    else if (missing) current.root.append(missing);
    else if (module) await module.show(current);
    else current.root.append(note('bad', 'This page could not be loaded. Reload the console.'));
  });
}

let probe = 0;
events.addEventListener('offline', () => {
  if (probe) return;
  probe = setInterval(() => document.hidden || send({ path: 'livez' }).catch(() => {}), 2000);
  render(byId('offline'), note('bad', h('strong', null, `${new URL(base).host} does not answer`),
    ` since ${dateTime(Date.now()).slice(11)}. This page keeps its last data, and continues when the node is back.`));
});
events.addEventListener('online', () => {
  clearInterval(probe);
  probe = 0;
  render(byId('offline'));
});
events.addEventListener('user', () => {
  known = false;
  open({ focus: true });
});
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
