// The dialogs that change users.
import { ApiError, copyButton, dialog, field, h, json, note, toBytes, toText, user as self } from '../keys/frame.js';
import { durationInput, keyInput, untyped } from '../keys/notation.js';

/** @param {string} name */
export function pathOf(name) {
  if (/^\.\.?$/.test(name)) throw new ApiError(400, { detail: 'A browser cannot address a user with this name.' });
  return `v1/users/${encodeURIComponent(name)}`;
}

/** @param {Right} right */
export function rightText(right) {
  const [[kind, prefix]] = Object.entries(right);
  return [kind, typeof prefix === 'string' && [' ', prefix ? h('span', 'mono', toBytes(prefix)) : 'all keys']];
}

/** No argument can hold a zero byte. @param {string} verb @param {string} name @param {Right} [options] */
function words(verb, name, options = {}) {
  const flags = Object.entries(options).map(([flag, value]) => (value === true ? `--${flag}` : `--${flag}=${value}`));
  return flags.join().includes('\0') ? undefined : ['user', verb, ...flags, ...name[0] === '-' ? ['--'] : [], name];
}

function rightFields() {
  const prefix = keyInput({ placeholder: 'all keys' });
  const prefixField = field('Prefix', prefix, 'End it with a separator, such as app/. It is no pattern, so add no *.');
  const kind = h('select', { onchange: () => { prefixField.hidden = kind.selectedIndex > 1; } }, Object.entries({
    read: 'read keys', write: 'read and write keys', monitor: 'see metrics and the cluster', admin: 'do everything',
  }).map(([value, text]) => h('option', { value }, `${value}: ${text}`)));
  /** @returns {Right} */
  function right() {
    const text = prefixField.hidden ? true : toText(untyped(prefix.value));
    if (text === null) throw new Error('The prefix must be UTF-8.');
    return { [kind.value]: text };
  }
  return { body: [field('Right', kind), prefixField], right };
}

/** @param {string} name @param {string} secret @param {string} warning names the shards that lack the secret */
const showSecret = (name, secret, warning) => dialog({
  title: `New secret of ${name}`,
  keep: true,
  body: [note('warn', 'Copy the secret now. It is never shown again.'), warning && note('warn', warning),
    h('div', 'command', h('pre', { 'data-secret': '' }, secret), copyButton(secret, 'Copy the secret'))],
});

/** @param {string} name */
export async function newSecret(name) {
  const expires = durationInput();
  let [secret, warning] = ['', ''];
  await dialog({
    title: `New secret for ${name}`,
    submit: 'Create secret',
    body: field('Expires in', expires, 'Such as 90d. The other secrets stay valid.'),
    action: () => ({
      call: { method: 'POST', path: `${pathOf(name)}/secrets`, query: { expires: expires.value || null } },
      varve: words('secret', name, expires.value ? { expires: expires.value } : {}),
    }),
    async run({ call }) { ({ secret, warning = '' } = await json(call)); },
  });
  if (secret) await showSecret(name, secret, warning);
}

/** Returns the name of the new user, or ''. */
export async function addUser() {
  const name = keyInput({ required: true, pattern: '[a-z0-9._\\-]{1,64}' });
  const { body, right } = rightFields();
  let [created, secret, warning] = ['', '', ''];
  await dialog({
    title: 'Add user',
    submit: 'Add user',
    body: [field('Name', name, 'Up to 64 of a-z 0-9 . _ -'), body,
      h('small', null, 'The user also gets a secret. With curl, that is a second request.')],
    action: () => ({
      call: {
        method: 'PUT', path: pathOf(name.value || 'NAME'), headers: { 'If-None-Match': '*' },
        body: JSON.stringify({ rights: [right()] }),
      },
      varve: words('add', name.value || 'NAME', right()),
    }),
    async run({ call }) {
      const wanted = name.value;
      if (created !== wanted) { // Otherwise only the secret has failed.
        await json(call).catch((error) => {
          if (error.reason === 'change-saved') return; // The secret then has the warning.
          throw error.status === 412 ? new Error('This user exists.') : error;
        });
      }
      created = wanted;
      ({ secret, warning = '' } = await json({ method: 'POST', path: `${call.path}/secrets` }).catch((error) => {
        throw new ApiError(500, {
          detail: `The user ${wanted} was added, but the request for its secret failed. ${error.message}`,
          remedy: 'Press “Add user” again to get a secret.',
        });
      }));
    },
  });
  if (secret) await showSecret(created, secret, warning);
  return created;
}

/** @param {string} name */
const ownWarning = (name) => name === self.name && note('warn', 'You are this user. You may lose your access.');

/** Sends a change. The console never forces one, so it has its own remedy for that. @param {Action} action */
const apply = ({ call }) => json(call).catch((error) => {
  if (error.code === 'last-admin') {
    error.remedy = call.path.includes('/secrets/') ? 'Nothing was changed. Create a new secret first.'
      : 'Nothing was changed. Give another user the right admin and a secret first.';
  }
  throw error;
});

/** @param {Latest} latest @param {'Grant' | 'Revoke' | 'Disable' | 'Enable'} verb @param {Right} [revoked] */
export function change(latest, verb, revoked) {
  const { name } = latest().user;
  const granted = verb === 'Grant' ? rightFields() : null;
  const danger = verb === 'Revoke' || verb === 'Disable';
  return dialog({
    title: `${verb} ${granted ? 'a right to ' : revoked ? 'a right of ' : ''}${name}`,
    submit: verb,
    danger,
    body: [granted?.body, revoked && h('p', null, rightText(revoked)), danger && ownWarning(name),
      verb === 'Disable' && h('p', null, 'All requests of this user fail until you enable it. Its secrets stay.')],
    action() {
      const { user, etag } = latest();
      const right = granted?.right() ?? revoked;
      const others = user.rights.filter((each) => JSON.stringify(each) !== JSON.stringify(right));
      const body = JSON.stringify({
        rights: granted ? [...others, right] : others, disabled: right ? user.disabled : verb === 'Disable',
      });
      const call = { method: 'PUT', path: pathOf(name), headers: etag ? { 'If-Match': etag } : undefined, body };
      return { call, varve: words(verb.toLowerCase(), name, right) };
    },
    run: apply,
  });
}

/** Removes a user, or one secret. @param {string} name @param {string} [id] the secret */
export const remove = (name, id) => dialog({
  title: id ? `Remove the secret ${id} of ${name}` : `Remove ${name}`,
  submit: 'Remove',
  danger: true,
  body: [h('p', null, 'Its clients are refused at once.'), ownWarning(name)],
  action: () => ({
    call: { method: 'DELETE', path: pathOf(name) + (id ? `/secrets/${id}` : '') },
    varve: id ? words('secret', name, { remove: id }) : words('remove', name),
  }),
  run: apply,
});
