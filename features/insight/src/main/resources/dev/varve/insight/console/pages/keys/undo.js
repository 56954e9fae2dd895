// Whether the delete of a prefix can be undone, and the command that does it.
import { json } from '../../lib/api.js';
import { h } from '../../lib/dom.js';
import { dateTime } from '../../lib/format.js';
import { byReach, locationOf, reach, repositoryCommand, thisServer, whereToRun } from '../../lib/repositories.js';
import { may } from '../../lib/session.js';
import { note } from '../../lib/ui.js';
import { prefixWords } from './frame.js';
/** @import { Backups, Repository } from '../../lib/answers.js' */

/** An archive that has not advanced for so long, beyond two intervals, has probably stopped. */
const ARCHIVE_PAUSE_MS = 120_000;

/**
 * Returns the repository with the newest writes; null if there is none, and undefined if that is unknown.
 * @param {AbortSignal} signal
 */
export async function bestRepository(signal) {
  /** @type {Backups | false} */
  const status = may('monitor') && await json({ path: 'v1/backup/status', query: { nodes: 'all' }, signal })
    .catch(() => false);
  if (!status) return undefined;
  return byReach(status.repositories)[0] ?? null;
}

/** @param {Repository} repository */
const isArchiving = ({ archive, intervalMillis, failures }) => archive !== null
  && Date.now() - Date.parse(archive) < ARCHIVE_PAUSE_MS + 2 * (intervalMillis ?? 0)
  && !failures.some((failure) => failure.task === 'archive' && !failure.ended);

/** @param {Repository} repository @param {Bytes} prefix @param {string} moment */
const restore = (repository, prefix, moment) => repositoryCommand(
  'restore', locationOf(repository), ...prefixWords(prefix), '--to', moment, ...thisServer('--into'), '--yes');

/** What the dialog says before the delete. @param {Repository | null | undefined} repository @param {Bytes} prefix */
export function undoBefore(repository, prefix) {
  if (repository === undefined) {
    return h('p', null, 'Only a backup can undo this. ', may('monitor')
      ? 'The status of the backups could not be read.' : 'You need the right monitor to see whether there is one.');
  }
  if (!repository) return h('p', null, 'You cannot undo this: no backup has been reported.');
  const moment = String(reach(repository));
  return [
    h('p', null, isArchiving(repository) ? 'The log archive can undo this. ' : 'No log archive runs. ',
      'This command puts the keys back as they were at ', h('span', 'moment', dateTime(moment)), '. ',
      whereToRun(repository),
      isArchiving(repository) ? 'After the delete, the page shows the command for its exact moment.'
        : 'Later writes would be lost.'),
    restore(repository, prefix, moment), h('p', null, 'The delete as a command:')];
}

/**
 * What the page says after the delete, if an archive will have every write before it.
 * @param {Repository | null | undefined} repository @param {Bytes} prefix @param {string | null} revision of the delete
 */
export function undoAfter(repository, prefix, revision) {
  return repository && revision && isArchiving(repository) && h('div', 'card',
    note('', 'The keys that began with ', h('strong', 'mono', prefix), ' are deleted. ',
      'This command undoes that, as soon as the log archive has the delete. ', whereToRun(repository)),
    restore(repository, prefix, `before:${revision}`));
}
