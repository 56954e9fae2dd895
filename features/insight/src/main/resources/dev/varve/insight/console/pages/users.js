// The page Users: all users beside the rights and secrets of the chosen one.
import {
  badge, broken, button, count, dateTime, empty, h, identify, note, region, relative, render, send, showChosen, table,
  user as self,
} from './keys/frame.js';
import { addUser, change, newSecret, pathOf, remove, rightText } from './users/dialogs.js';

export const right = 'admin';

const ROWS = 200;

/** @param {string} time */
const when = (time, text = relative(time)) => h('time', { datetime: time, title: dateTime(time) }, text);

/** @param {string | null | undefined} time */
function expiry(time) {
  if (!time) return h('span', 'muted', 'never');
  const left = Date.parse(time) - Date.now();
  return left <= 0 ? badge('bad', when(time, 'expired')) : left < 7 * 864e5 ? badge('warn', when(time)) : when(time);
}

/** @param {string} time */
const age = (time) => when(time, relative(time).replace(' ago', ''));

/** @param {(string | null | undefined)[]} times */
const earliest = (times) => times.flatMap((time) => time ?? []).sort()[0];

/** @param {View} view */
export function show(view) {
  /** @type {User[]} */
  let users = [];
  /** @type {Shown | null} */
  let chosen = null;
  const search = h('input', { type: 'search', 'aria-label': 'Search users', placeholder: 'Search', oninput: draw });
  const [open, list] = [h('div', 'stack'), h('div', 'stack')];
  const pane = region('Chosen user', 'chosen');
  view.root.append(open, h('div', 'split', region('All users', 'users', search, list), pane));

  function draw() {
    const found = users.filter(({ name }) => name.includes(search.value.trim().toLowerCase()));
    const anonymous = users.find(({ name }) => name === 'anonymous');
    render(open, anonymous && !anonymous.disabled && anonymous.rights.some((each) => each.admin)
      && note('', 'Requests need no secret, because ', h('a', { href: view.href({ name: 'anonymous' }) }, 'anonymous'),
        ' has every right. To require secrets, add an administrator, and revoke the right of anonymous.'));
    render(list, found.length ? table('Users', [
      ['Name', ({ name, disabled }) => [
        h('a', { href: view.href({ name }), 'aria-current': name === view.text('name') }, name), ' ',
        disabled && badge('bad', 'disabled'), name === self.name && badge('good', 'you')], 'name'],
      ['Rights', ({ rights }) => h('div', 'rights',
        rights.slice(0, 4).map((each) => h('span', 'right', rightText(each))),
        rights.length > 4 && `and ${count(rights.length - 4)} more`, !rights.length && h('span', 'muted', 'none'))],
      ['Oldest secret', ({ secrets }) => secrets[0] && age(earliest(secrets.map((s) => s.created))), 'num wide'],
      ['Next expiry', ({ secrets }) => secrets[0] && expiry(earliest(secrets.map((s) => s.expires))), 'num'],
    ], found.slice(0, ROWS), ({ name }) => name) : empty('No such user.'),
    found.length > ROWS && h('small', null, `${ROWS} of ${count(found.length)} users are shown.`));
  }

  /** @param {Shown} shown */
  function details(shown) {
    const { name, disabled, rights, secrets } = shown.user;
    const latest = () => (chosen?.user.name === name ? chosen : shown);
    /** @param {string} label @param {() => Promise<unknown>} task @param {string} [style] */
    const action = (label, task, style) => button(label, async () => {
      await task();
      again();
      identify(view.signal).catch(() => {}); // The change may concern the user of this tab.
    }, style);
    return [h('div', 'head', h('h3', null, 'Rights'), action('Grant a right', () => change(latest, 'Grant'), 'small')),
      rights.length ? table('Rights', [['Allowed', rightText, 'name'],
        ['', (each) => action('Revoke', () => change(latest, 'Revoke', each), 'small'), 'num'],
      ], rights, (each) => JSON.stringify(each)) : empty('No rights.'),
      name !== 'anonymous' && [
        h('div', 'head', h('h3', null, 'Secrets'), action('New secret', () => newSecret(name), 'small')),
        secrets.length ? table('Secrets', [['ID', ({ id }) => h('span', 'mono', id)],
          ['Age', ({ created }) => age(created), 'num'], ['Expires', ({ expires }) => expiry(expires), 'num'],
          ['Last used', ({ lastUsed }) => (lastUsed ? when(lastUsed) : h('span', 'muted', 'unknown')), 'num wide'],
          ['', ({ id }) => action('Remove', () => remove(name, id), 'small'), 'num'],
        ], secrets, ({ id }) => id) : empty('No secrets.')],
      h('div', 'row', action(disabled ? 'Enable' : 'Disable', () => change(latest, disabled ? 'Enable' : 'Disable')),
        name !== 'anonymous' && action('Remove user', () => remove(name), 'danger'))];
  }

  const again = view.poll(async () => {
    const name = view.text('name');
    ({ users } = await view.get('v1/users'));
    draw();
    if (users.some((user) => user.name === name)) {
      const response = await send({ path: pathOf(name), signal: view.signal });
      chosen = { user: await response.json().catch(broken), etag: response.headers.get('ETag') ?? '' };
    } else chosen = null;
    showChosen(pane, name, name, view.href({ name: null }), chosen ? details(chosen) : empty('There is no such user.'));
  }, 3000);
  view.onchange = again;
  view.tools.append(button('Add user', async () => {
    const name = await addUser();
    if (name) view.go({ name });
    again();
  }, 'primary'));
}
