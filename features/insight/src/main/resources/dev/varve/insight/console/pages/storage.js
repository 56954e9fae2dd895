// Storage: space by prefix and by node, quotas, and damage.
import { History } from '../lib/history.js';
import { aboutBackups, findings, tone } from '../lib/nodes.js';
import {
  button, card, count, dateTime, dialog, facts, h, json, may, needs, note, plural, render, size, table,
} from './keys/frame.js';
import { disks } from './storage/disks.js';
import { quotas } from './storage/quotas.js';
import { space } from './storage/space.js';
/** @import { Damage, Findings, Quota, Usage } from '../lib/answers.js' */

export const right = 'monitor';

/** @param {View} view */
export function show(view) {
  const [warnings, files, damage] = [h('div', 'stack'), h('div', 'grid'), h('div', 'grid')];
  const limits = h('div', { class: 'stack', hidden: true });
  const history = new History(view);
  /** @type {import('./storage/disks.js').Count | undefined} */
  let all;
  let sharded = false;
  /** With shards a node has only some of the keys, so their count says nothing about its files. @param {Usage} usage */
  async function counted({ bytes }) {
    [{ sharded }] = await Promise.all([view.get('v1/cluster'), history.refresh()]);
    all = sharded ? undefined : { bytes, time: dateTime(Date.now()).slice(11), samples: {} };
    render(files, disks(history, all, sharded));
  }
  const prefixes = space(view, (usage) => counted(usage).catch(() => {}));
  view.root.append(warnings, prefixes.element, limits, files, damage);
  view.onchange = prefixes.update;
  let running = false;

  const scrub = () => dialog({
    title: 'Scrub the files', submit: 'Scrub',
    body: h('p', null, 'The node that serves this console verifies all its checksums in the background.'),
    action: () => ({ call: { method: 'POST', path: 'v1/admin/scrub' }, varve: ['scrub'] }),
    run: ({ call }) => json(call).then(refresh).then(() => 'The scrub has begun.'),
  });
  const refresh = view.poll(async () => {
    /** @type {Damage} */
    const d = await view.get('v1/admin/damage');
    running = d.running;
    render(damage, card('Damage on this node', may('admin') && button('Scrub', scrub),
      d.damages.length ? [note('bad', `The files have ${plural(d.damages.length, 'damaged place')}.`),
        table('Damage', [['File', (p) => p.file, 'mono'], ['Offset', (p) => count(p.offset), 'num'],
          ['Reason', (p) => p.reason]], d.damages)] : note('good', 'No damage is known.'),
      facts([['Scrubs', count(d.passes)], ['Found', count(d.found)], ['Repaired', count(d.repaired)],
        (running || d.passes > 0) && [running ? 'Scrubbing' : 'Last scrub',
          `${plural(d.files, 'file')}, ${size(d.bytes)}`]]), !may('admin') && needs('admin', 'A scrub')));
  }, () => (running ? 1000 : 10000));
  view.poll(async () => {
    /** @type {{quotas: Quota[]}} */
    const list = await view.get('v1/quotas');
    limits.hidden = list.quotas.length === 0;
    render(limits, !limits.hidden && quotas(list.quotas));
  }, () => (limits.hidden ? 10000 : 2000));
  view.poll(async () => {
    await history.refresh();
    render(files, disks(history, all, sharded));
    /** @type {Findings} */
    const found = await view.get('v1/admin/findings', { nodes: 'all' });
    const list = found.findings.filter((f) => tone(f) && /^disk|damage|quota|eviction/.test(f.id) && !aboutBackups(f));
    render(warnings, list.length > 0 && h('div', 'card', findings(list)));
  }, () => ([...history.nodes.values()].some((samples) => samples.size) ? 10000 : 2000));
}
