// A server does not know of moves from Redis: their state is in ordinary keys. `varve doctor` looks there too.
import { ApiError } from '../../lib/api.js';
import { may } from '../../lib/session.js';
/** @import { Finding } from '../../lib/answers.js' */

const STATE = '@redis-db/move/';

/** Ends the keys that are no position: the mark of a finished move, and the replicas of a source. */
const MARK = /\/(finished|replica-[^/]*)$/;

/** @type {Finding} */
const UNFINISHED = {
  id: 'unfinished-move',
  severity: 'warning',
  node: null,
  message: 'A move from Redis is not finished, so its keys do not expire.',
  remedy: "If 'varve import --follow' runs, end it with Ctrl-C when the writers have stopped. Otherwise repeat that"
    + ' import. If its source is gone, or programs use these keys already, add --finish.',
};

/** Finds nothing if the user may not read the state, or the server cannot. @param {View} view */
export async function unfinishedMove(view) {
  try {
    if (!may('read', STATE)) return [];
    /** @type {{entries: {key?: string}[]}} */
    const { entries } = await view.get('v1/keys', { prefix: STATE, limit: 1000, consistency: 'stale' });
    return entries.some((entry) => !MARK.test(entry.key ?? '')) ? [UNFINISHED] : [];
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return []; // The findings of the server name the cause.
  }
}
