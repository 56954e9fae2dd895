// Cluster: the nodes, and changes of the members.
import { History } from '../lib/history.js';
import { allNodes, bar, findings, isAwaited, known, lag, micros, role, tone } from '../lib/nodes.js';
import { NO_ROOT_LEADER } from '../lib/shards.js';
import {
  badge, button, card, count, dateTime, dialog, empty, facts, field, h, json, may, needs, note, plural, problem,
  relative, render, size, table,
} from './keys/frame.js';
/** @import { Cluster, Comparison, Findings, Member } from '../lib/answers.js' */

export const right = 'monitor';

/** @param {string} path @param {Query} query @param {string[]} words */
const change = (path, query, words, method = 'POST') =>
  ({ call: { method, path: `v1/cluster/${path}`, query }, varve: ['cluster', ...words] });

/** The status shows no vote for a member that has never answered. @param {Cluster} c @param {string} id */
const added = (c, id) => (c.members.some((m) => m.id === id && (m.voter || m.learner || !m.reachable))
  && !isAwaited(c, id) ? `${id} is a member already.` : `${id} is awaited. It joins when it runs and has caught up.`);

/** @param {Comparison} c @param {string} label */
const digests = (c, label) => [
  table(label, [['Node', (n) => n.id], ['Digest', (n) => n.trouble ?? h('code', null, n.digest)],
    ['Entries', (n) => known(n.entries, count), 'num']], c.nodes),
  c.differences.map((d) => d.start + d.end
    && h('p', null, `${d.id} differs from key ${d.start} up to ${d.end} (hexadecimal).`))];

/** With shards, only the groups with a problem get a table. @param {Comparison} c */
function comparison(c) {
  if (c.nodes.length === 0) return empty('This node has made no comparison since its start.');
  const differs = [c, ...c.shards ?? []].some((group) => group.differences.length > 0);
  const failure = note('bad', differs ? 'The nodes differ.' : 'Not all nodes could be compared.');
  if (!c.shards) {
    return [c.equal ? note('good', `All nodes have the same data as of revision ${c.revision}.`) : failure,
      digests(c, 'Comparison')];
  }
  if (c.equal) return note('good', `The replicas of the root and of ${plural(c.shards.length, 'shard')} are equal.`);
  const group = (/** @type {Comparison} */ each, /** @type {string} */ name) =>
    [h('h3', null, name), digests(each, name)];
  return [failure, (c.differences.length > 0 || c.nodes.some((n) => n.trouble)) && group(c, 'Root'),
    c.shards.filter((each) => !each.equal).map((each) => group(each, `Shard ${each.shard}`))];
}

/** @param {View} view */
export function show(view) {
  const [picture, compared] = [h('div', 'stack'), h('div', 'stack')];
  view.root.append(picture, compared);
  /** @type {Findings | undefined} */
  let found;
  /** @type {Cluster | undefined} */
  let cluster;
  let changed = 0;
  const history = new History(view);

  /** @param {Parameters<typeof dialog>[0]} options @param {(answer: Cluster) => string} done */
  async function act(options, done) {
    if (!await dialog({ ...options, run: ({ call }) => json(call).then(done) })) return;
    changed = Date.now();
    refresh();
  }

  function add() {
    const id = h('input', { required: true, spellcheck: 'false', autocapitalize: 'off' });
    const learner = h('input', { type: 'checkbox' });
    return act({ title: 'Add a node', submit: 'Add', body: [
      h('p', null, 'Start the node with an empty directory, a new --node-id, and a member in --peers.'),
      field('Node id', id), h('label', 'row', learner, cluster?.sharded
        ? 'As a learner, which holds shards but does not vote in the root'
        : 'As a learner, which has all data but does not vote')],
    action: () => change('members', { id: id.value.trim(), learner: learner.checked },
      ['add', id.value.trim(), ...(learner.checked ? ['--learner'] : [])]),
    }, (answer) => added(answer, id.value.trim()));
  }

  /** @param {Cluster} c @param {Member} m */
  function actions(c, m) {
    const { id } = m;
    const voters = c.members.filter((v) => v.voter && v !== m);
    const running = voters.filter((v) => v.reachable).length;
    /** @param {string} submit @param {string} title @param {Child} text @param {ReturnType<typeof change>} action */
    const offer = (submit, title, text, action, danger = false) => h('button', {
      key: submit, class: danger ? 'small danger' : 'small', 'aria-label': `${submit}: ${id}`,
      onclick: () => act({ title, submit, danger, body: h('div', 'stack', text), action: () => action },
        () => `${title}: accepted.`),
    }, submit);
    const remove = change('members', { id }, ['remove', id], 'DELETE');
    if (isAwaited(c, id)) {
      return h('div', 'row', offer('Remove', `Remove ${id}`,
        h('p', null, `${id} has not joined. After this, it cannot join until it is added again.`), remove, true));
    }
    return h('div', 'row',
      c.leader && m.voter && m.reachable && id !== c.leader && offer('Make leader', `Transfer leadership to ${id}`,
        c.sharded ? 'The node then leads the root. The shards keep their own leaders.'
          : 'Writes wait for a moment during the election.',
        change('transfer-leadership', { to: id }, ['transfer', id])),
      m.learner && offer('Promote', `Promote ${id}`, 'The learner then votes, and counts in the majority.',
        change(`members/${encodeURIComponent(id)}/promote`, {}, ['promote', id])),
      voters.length > 0 && offer('Remove', `Remove ${id}`, [
        h('p', null, `${plural(voters.length, 'voter')} will remain. To join again, ${id} needs an empty directory.`),
        c.sharded && h('p', null, 'The node must have no replicas of shards. ',
          h('a', { href: '#/shards' }, 'Drain it first'), '.'),
        running * 2 <= voters.length
          && note('bad', `Too few of them are reachable: the ${c.sharded ? 'root' : 'cluster'} would stop.`),
        id === c.node && note('warn', 'This node serves the console. Continue on another node afterwards.'),
      ], remove, true));
  }

  /** @param {Cluster} c @param {Member} m */
  function node(c, m) {
    const { freeBytes, totalBytes, syncMicros } = found?.nodes.find((n) => n.node === m.id) ?? {};
    const [worst] = found?.findings.filter((f) => f.node === m.id && tone(f)) ?? [];
    return h('li', { key: m.id, class: m.id === c.leader ? 'leader' : m.reachable ? '' : 'away' }, h('div', 'card',
      h('div', null, h('div', 'head', h('h2', null, m.id), role(c, m)),
        h('small', null, m.http, m.id === c.node && ' · serves this console')),
      isAwaited(c, m.id)
        ? h('p', null, 'Start it with an empty directory, ', h('code', null, `--node-id ${m.id}`), ', and a member in ',
          h('code', null, '--peers'), '.')
        : facts([['Lag', lag(history, m)], ['Fsync', known(syncMicros, micros)], ['Version', m.version ?? '–']]),
      !!totalBytes && h('div', null, bar([1 - Number(freeBytes) / totalBytes, 0]),
        h('small', null, `Disk: ${size(Number(freeBytes))} free of ${size(totalBytes)}`)),
      worst ? note(tone(worst), worst.message) : m.trouble && note('warn', m.trouble),
      c.cluster && may('admin') && actions(c, m)));
  }

  function draw() {
    const c = cluster;
    if (!c) return;
    const voters = c.members.filter((m) => m.voter);
    const running = voters.filter((m) => m.reachable).length;
    const general = found?.findings.filter((f) => !f.node && tone(f)) ?? [];
    render(view.tools, c.cluster && may('admin') && button('Add a node', add, 'primary'));
    render(picture, c.cluster && !c.leader && !general.length
      && note('bad', c.sharded ? NO_ROOT_LEADER : 'The cluster has no leader.'),
      h('div', 'card', facts([['Cluster', c.cluster ?? 'none'],
        !!c.cluster && ['Voters', `${running} of ${voters.length} reachable, ${(voters.length >> 1) + 1} needed`],
        !!c.cluster && ['Term', count(c.term)], ['Level', `${c.level}, needs version ${c.oldestVersion}`]]),
      c.sharded && h('p', 'muted', 'Leader and voters are those of the root, which has the members and users. ',
        h('a', { href: '#/shards' }, 'Each shard'), ' has its own.'),
      findings(general)),
      h('ul', { class: c.leader ? 'nodes led' : 'nodes', 'aria-label': 'Nodes' },
        allNodes(c).sort((a, b) => +(b.id === c.leader) - +(a.id === c.leader)).map((m) => node(c, m))),
      !c.cluster ? empty('This is a single server. To found a cluster with its data, restart it with --raft, --peers '
        + 'and --bootstrap.') : !may('admin') && needs('admin', 'Changing or comparing the nodes'),
      c.certificates.length > 0 && card('Certificates', null, table('Certificates', [
        ['Node', (t) => t.id], ['Port', (t) => t.port], ['Valid until', (t) => dateTime(t.expires), 'time wide'],
        ['Expires', (t) => (t.expired ? badge('bad', 'expired') : relative(t.expires))]], c.certificates)));
  }

  /** @param {Child} content */
  const drawCompared = (content) => render(compared, card('Comparison of the data',
    may('admin') && button('Compare', () => dialog({
      title: 'Compare the nodes', submit: 'Compare',
      body: h('p', null, 'Each node reads all its data. That can take minutes. Reads and writes continue.'),
      action: () => change('compare', { timeout: '10m' }, ['verify', '--timeout', '10m']),
      run: ({ call }) => {
        drawCompared(empty('Comparing…'));
        json(call).then(comparison, problem).then((content) => {
          if (view.signal.aborted) dialog({ title: 'Comparison of the data', body: content });
          else drawCompared(content);
        });
        return 'The comparison has begun.';
      },
    })), h('div', { class: 'stack', role: 'status' }, content)));

  const refresh = view.poll(async () => {
    cluster = await view.get('v1/cluster');
    draw();
    if (cluster?.cluster && !compared.firstChild) drawCompared(comparison(await view.get('v1/cluster/digests')));
  }, () => (Date.now() - changed < 6000 ? 500 : 3000));
  view.poll(async () => {
    [found] = await Promise.all([view.get('v1/admin/findings', { nodes: 'all' }), history.refresh()]);
    draw();
  }, 10000);
}
