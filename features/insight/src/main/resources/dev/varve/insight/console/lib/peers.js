// The consoles of the other nodes. The tab learns their addresses in advance, since a dead node cannot name them.
import { base, events, json } from './api.js';
import { h } from './dom.js';
import { may } from './session.js';
/** @import { Cluster } from './answers.js' */

const REFRESH_MS = 30_000;

/** The origins of the other nodes, by their names. @type {Map<string, string>} */
let origins = new Map();
let leader = '';
let asked = 0;

/** @param {{hostname: string}} url */
const isLoopback = ({ hostname }) => /^(127(\.\d+){3}|\[::1\]|(.+\.)?localhost)$/.test(hostname);

/**
 * Returns the origin of a node, or '' if its address cannot lead there from this browser.
 * @param {string} protocol @param {string | null} address its host and port
 */
function originOf(protocol, address) {
  if (!address || !URL.canParse(`${protocol}//${address}`)) return '';
  const url = new URL(`${protocol}//${address}`);
  const isOwn = url.port === location.port && (url.hostname === location.hostname || isLoopback(url));
  return isOwn || (isLoopback(url) && !isLoopback(location)) ? '' : url.origin;
}

/** Behind a proxy, the nodes may have another protocol than this page. @param {Cluster} cluster */
function remember({ node, members, certificates }) {
  const protocol = (/** @type {string} */ id) =>
    (certificates.some((each) => each.id === id && each.port === 'http') ? 'https:' : 'http:');
  origins = new Map(members.filter(({ id }) => id !== node).toSorted((a, b) => +b.reachable - +a.reachable)
    .map(({ id, http }) => [id, originOf(protocol(id), http)]));
}

// Every answer names the leader. Only the right monitor shows all nodes.
events.addEventListener('online', (event) => {
  const named = /** @type {CustomEvent<Headers>} */ (event).detail.get('Varve-Leader') ?? '';
  if (!may('monitor')) {
    const [id, address] = named.split('=');
    if (address && new URL(base).pathname === '/') origins.set(id, originOf(location.protocol, address));
  } else if (named !== leader || Date.now() - asked > REFRESH_MS) {
    [leader, asked] = [named, Date.now()];
    json({ path: 'v1/cluster' }).then(remember, () => { asked = 0; });
  }
});

/** Offers the present view on the other nodes, if the tab knows any. The secret stays with this address. */
export function otherNodes() {
  const links = [...origins].filter(([, origin]) => origin)
    .map(([id, origin], i) => [i > 0 && ', ', h('a', { href: `${origin}/console/${location.hash}` }, id)]);
  return links.length > 0 && [' Open this page on another node: ', links, '.'];
}
