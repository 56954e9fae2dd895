// Shards: what is wrong, which node has which replica, and the jobs.
import { h, render } from '../lib/dom.js';
import { count, percent, plural, size } from '../lib/format.js';
import { absent } from '../lib/nodes.js';
import { may, needs } from '../lib/session.js';
import { isRunning, jobOf } from '../lib/shards.js';
import { badge, card, empty, facts } from '../lib/ui.js';
import { Actions } from './shards/actions.js';
import { Stalls, jobsCard } from './shards/jobs.js';
import { ShardLoad } from './shards/load.js';
import { mapCard, nodesCard, perSecond, retiredCard } from './shards/map.js';
import { hasOutage, troubles } from './shards/troubles.js';
/** @import { Finding, Reports, Shards, Top } from '../lib/answers.js' */
/** @import { Trouble } from './shards/troubles.js' */

export const right = 'monitor';

const TROUBLES_MAX = 10;
const SEVERITIES = { bad: 'error', warn: 'warning', '': 'note' };

/** Returns the tone and the text of the first sentence. @param {Shards} status @param {Trouble[]} found */
function verdict({ shards, jobs }, [first, ...others]) {
  const more = others.filter(({ tone }) => tone);
  if (first) return [first.tone, [first.message, more.length > 0 && ` And ${plural(more.length, 'more problem')}.`]];
  const job = shards.filter(({ starting }) => starting).map((shard) => jobOf(shard, jobs)).find(Boolean);
  if (job) return ['good', `Job ${job.number} is starting shard ${job.child}.`];
  return ['good', `${shards.length === 1 ? 'The shard has' : 'Each shard has'} a leader, and no replica is lost.`];
}

/** @param {Trouble[]} found */
const troublesCard = (found) => card('Problems', null, h('ul', { class: 'troubles', 'aria-label': 'Problems' },
  found.slice(0, TROUBLES_MAX).map(({ key, tone, message, remedy, buttons }) => h('li', { class: 'finding', key },
    badge(tone, SEVERITIES[tone]),
    h('div', null, h('p', null, message), remedy && h('p', 'muted', remedy), h('div', 'row', buttons))))),
found.length > TROUBLES_MAX && h('small', null, `${count(found.length - TROUBLES_MAX)} more are not listed.`));

/** @param {Actions} actions */
const summary = ({ status: { shards, retired = [], replicas, balancer }, load }) => h('div',
  { class: 'card', key: 'summary' },
  facts([['Shards', count(shards.length)], ['Replicas of each', count(replicas)],
    ['Files of all', size([...shards, ...retired].reduce((sum, shard) => sum + shard.sizeBytes, 0))],
    !!balancer && ['Split above', size(balancer.splitBytes)], ['Requests', perSecond(load.total)],
    load.total > 0 && ['Across shards', percent(Math.min(1, load.spanning / load.total))]]));

/** @param {View} view */
export function show(view) {
  const [top, map, jobs, nodes] = [h('div', 'stack'), h('div', 'stack'), h('div', 'stack'), h('div', 'stack')];
  view.root.append(top, map, jobs, nodes);
  const stalls = new Stalls();
  /** @type {Shards | undefined} */
  let status;
  /** @type {Reports<Top>} */
  let busy = { nodes: [], missing: [] };
  /** @type {Finding[]} */
  let findings = [];
  let changed = 0;

  function draw() {
    if (!status) return;
    const actions = new Actions(status, new ShardLoad(busy.nodes), () => {
      changed = Date.now();
      refresh();
    });
    render(jobs, status.jobs.length > 0 && jobsCard(view, actions));
    if (status.shards.length === 0 && !status.gaps?.length) {
      render(top, status.jobs.length === 0 && empty('There are no shards, so each node holds all data. A cluster ',
        'divides its keys among its nodes after ', h('code', null, 'varve shards enable'), '.'));
      return;
    }
    const found = troubles(actions, stalls, hasOutage(status) ? findings : []);
    const [style, sentence] = verdict(status, found);
    const answering = status.nodes.filter((node) => node.answers).map((node) => node.id);
    render(view.tools, status.balancer && [
      status.balancer.paused ? badge('warn', 'balancer paused') : badge('good', 'balancer runs'), actions.balancer()]);
    render(top, h('div', `note health ${style}`, h('p', { role: 'status' }, sentence)),
      found.length > 0 && troublesCard(found), summary(actions),
      absent(busy.missing.filter(({ node }) => answering.includes(node))));
    render(map, mapCard(view, actions), !!status.retired?.length && retiredCard(status.retired));
    render(nodes, nodesCard(actions), !may('admin') && needs('admin', 'Changing the shards'));
  }

  const refresh = view.poll(async () => {
    const first = !status?.shards.length;
    const hadOutage = !!status && hasOutage(status);
    status = /** @type {Shards} */ (await view.get('v1/shards'));
    stalls.observe(status.jobs);
    draw();
    if (first) measure();
    if (hasOutage(status) !== hadOutage) diagnose();
  }, () => (Date.now() - changed < 6000 || status?.jobs.some(isRunning) ? 1000 : 4000));
  const measure = view.poll(async () => {
    if (!status?.shards.length) return;
    busy = await view.get('v1/admin/top', { nodes: 'all' });
    draw();
  }, 5000);
  const diagnose = view.poll(async () => {
    findings = status && hasOutage(status) ? (await view.get('v1/admin/findings', { nodes: 'all' })).findings : [];
    draw();
  }, 5000);
  view.onchange = draw;
}
