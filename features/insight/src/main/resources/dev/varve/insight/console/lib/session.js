// The current user, and the login form.
import { ApiError, events, json, secret, setSecret } from './api.js';
import { toBytes } from './bytes.js';
import { h, render } from './dom.js';
import { field, note, problem } from './ui.js';

/** @type {{name: string, rights: {read?: string, write?: string, monitor?: boolean, admin?: boolean}[]}} */
export let user = { name: 'anonymous', rights: [] };

let [asked, answered] = [0, 0];

/** Asks the server for the user of the secret. Emits `rights` if that user has changed. @param {AbortSignal} signal */
export async function identify(signal) {
  const [number, token] = [++asked, secret()];
  const found = await json({ path: 'v1/whoami', signal }).catch((error) => {
    if (error.status !== 401) throw error;
    return { name: 'anonymous', rights: [] };
  });
  if (number < answered || token !== secret()) return;
  answered = number;
  // A server without users ignores a secret, but would refuse it as soon as it has one.
  const ignored = token && found.name === 'anonymous';
  if (ignored) setSecret(null);
  const changed = ignored || JSON.stringify(found) !== JSON.stringify(user);
  user = found;
  if (changed) events.dispatchEvent(new Event('rights'));
}

/** The prefixes that the user may read or write. @param {'read' | 'write'} right */
export const prefixes = (right) =>
  user.rights.flatMap((r) => (r.admin ? '' : r.write ?? (right === 'read' ? r.read : null) ?? []));

/** @param {'read' | 'write' | 'monitor' | 'admin'} right @param {import('./bytes.js').Data} [key] or a prefix */
export function may(right, key = '') {
  if (right === 'monitor' || right === 'admin') return user.rights.some((r) => r.admin || r[right]);
  const bytes = toBytes(key);
  return prefixes(right).some((prefix) => toBytes(prefix).every((b, i) => b === bytes[i]));
}

/** Changes the user, and starts the current page again. @param {string | null} value */
export function logIn(value) {
  setSecret(value);
  events.dispatchEvent(new Event('user'));
}

/** Says which right is missing. @param {string} right @param {string} [what] */
export const needs = (right, what = 'This page') => note('', `${what} needs the right `, h('code', null, right), '. ',
  secret() ? ['The user ', toBytes(user.name), ' does not have it.'] : 'Log in as a user who has it.');

/** @param {string} [reason] */
export function loginForm(reason) {
  const input = h('input', { type: 'password', required: true, autocomplete: 'current-password' });
  const result = h('div', { class: 'stack', role: 'alert' }, reason && note('warn', reason));
  const loopback = /^(127(\.\d+){3}|\[::1\]|(.+\.)?localhost)$/.test(location.hostname);
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    const value = input.value.trim();
    try {
      const token = /^[!-~]+$/.test(value) ? value : 'invalid'; // A header cannot hold other characters.
      const { name } = await json({ path: 'v1/whoami', headers: { Authorization: `Bearer ${token}` } });
      if (name !== 'anonymous') logIn(value);
      else render(result, note('', 'This server needs no secret. It has no users, so it ignores every secret.'));
    } catch (error) {
      const wrong = error instanceof ApiError && error.status === 401;
      render(result, wrong ? note('bad', 'The secret is not valid.') : problem(error));
    }
  }
  return h('form', { class: 'card narrow', onsubmit }, h('h2', null, 'Log in'),
    location.protocol === 'http:' && !loopback
      && note('warn', 'This connection is not encrypted. Others on the network can read your secret. Use HTTPS.'),
    field('Secret', input, 'An administrator creates it. It stays in this tab, until you log out or close the tab.'),
    result, h('button', 'primary', 'Log in'));
}
