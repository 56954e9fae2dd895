// Backups: whether they work, the status of each repository, and what can be restored.
import { json } from '../lib/api.js';
import { h, render } from '../lib/dom.js';
import { plural, relative } from '../lib/format.js';
import { aboutBackups, findings, tone } from '../lib/nodes.js';
import { reach, repositoryCommand, thisServer } from '../lib/repositories.js';
import { may } from '../lib/session.js';
import { card, dialog } from '../lib/ui.js';
import { repositoryCard } from './backups/repository.js';
import { showTimeline } from './backups/timeline.js';
/** @import { Backups, Finding, Findings, Repository } from '../lib/answers.js' */

export const right = 'monitor';

/**
 * Returns the tone and the text of the first sentence. The server's findings decide, so `varve doctor` says the same.
 * @param {Repository[]} repositories @param {Finding[]} problems the worst first
 */
function verdict(repositories, [first, ...more]) {
  if (first) return [tone(first), first.message + (more.length ? ` And ${plural(more.length, 'more problem')}.` : '')];
  const moments = repositories.flatMap((repository) => reach(repository) ?? []).map(Date.parse);
  if (moments.length === 0) return ['warn', 'No backup has been reported.'];
  return ['good', `The backups work. The newest moment that can be restored was ${relative(Math.max(...moments))}.`];
}

const firstSteps = () => card('First steps', null,
  h('p', null, 'Make backups and archive the log, for as long as this command runs:'),
  repositoryCommand('backup', 'run', 'REPOSITORY', ...thisServer('--url')),
  h('p', null, 'If you have backups already, tell the server about them:'),
  repositoryCommand('backup', 'report', 'REPOSITORY', ...thisServer('--url')));

/** @param {View} view */
export function show(view) {
  const [top, timeline] = [h('div', 'stack'), h('div', 'stack')];
  view.root.append(top, timeline);
  /** @type {Repository[]} */
  let repositories = [];

  /** @param {Repository} repository */
  function dropButton({ name }) {
    const onclick = () => dialog({
      title: 'Drop the repository', submit: 'Drop', danger: true,
      body: h('p', null, 'The server forgets ', h('strong', 'mono', name), ', and no longer warns about it. ',
        'No backup is deleted. The repository appears again with its next report.'),
      action: () => ({
        call: { method: 'DELETE', path: 'v1/backup/status', query: { repository: name } },
        varve: ['backup', 'drop', ...(/^[-@]/.test(name) ? ['--'] : []), name],
      }),
      run: ({ call }) => json(call).then(refresh),
    });
    return h('button', { class: 'small danger', 'aria-label': `Drop: ${name}`, onclick }, 'Drop');
  }

  const refresh = view.poll(async () => {
    /** @type {[Backups, Findings]} */
    const [status, all] = await Promise.all([
      view.get('v1/backup/status', { nodes: 'all' }), view.get('v1/admin/findings', { nodes: 'all' })]);
    repositories = status.repositories;
    const found = all.findings.filter(aboutBackups);
    const problems = found.filter(tone);
    const [style, sentence] = verdict(repositories, problems);
    /** @param {Repository} repository */
    const own = (repository) => problems.filter((f) => f.repository === repository.name);
    render(top, h('div', `note health ${style}`, h('p', { role: 'status' }, sentence)),
      repositories.toSorted((a, b) => own(b).length - own(a).length)
        .map((each) => repositoryCard(each, own(each), may('admin') && dropButton(each))),
      repositories.length === 0 ? firstSteps() : found.length > 0 && card('Findings', null, findings(found)));
    showTimeline(view, timeline, repositories);
  }, 10000);
  view.onchange = () => showTimeline(view, timeline, repositories);
}
