// The quotas and their use.
import { h } from '../../lib/dom.js';
import { keyBound } from '../../lib/events.js';
import { count, size } from '../../lib/format.js';
import { bar } from '../../lib/nodes.js';
import { card, table } from '../../lib/ui.js';
/** @import { Quota } from '../../lib/answers.js' */

/** @param {Quota} q */
function action(q) {
  const refuses = q.usedBytes - q.evictableBytes >= q.maxBytes;
  if (q.whenFull === 'evict-expiring') {
    return refuses ? 'Refuses now: full of keys without a deadline'
      : `Evicts keys with a deadline${q.counted ? ` (${size(q.evictableBytes)})` : ''}`;
  }
  return q.whenFull === 'evict' ? 'Evicts' : refuses ? 'Refuses now' : 'Refuses';
}

/** @param {Quota[]} all */
export const quotas = (all) => card('Quotas', null, table('Quotas', [
  ['Prefix', (q) => [q.prefix === '' ? 'All keys' : keyBound(q, 'prefix'),
    bar([Math.min(1, q.usedBytes / q.maxBytes), 0])], 'name'],
  ['Used', (q) => (q.counted ? size(q.usedBytes) : 'Counting…'), 'num'],
  ['Limit', (q) => size(q.maxBytes), 'num'],
  ['When full', action],
  ['Evicted keys', (q) => count(q.evictedKeys), 'num wide'],
  ['Refused writes', (q) => count(q.refusedWrites), 'num wide'],
  ['Slowed writes', (q) => count(q.slowedWrites), 'num wide'],
  ['Id', (q) => `${q.id}`, 'num wide']], all, (q) => `${q.id}`),
h('small', null, 'The use is an estimate. The other numbers count from the start of each node. ',
  h('code', null, 'varve quota set'), ' changes a quota.'));
