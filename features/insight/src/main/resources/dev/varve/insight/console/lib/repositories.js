// What several pages say about the repositories of backups, and the commands that use them.
import { base } from './api.js';
import { copyButton, quote } from './command.js';
import { h } from './dom.js';
/** @import { Repository } from './answers.js' */
/** @import { Data } from './bytes.js' */

/** The last moment that can be restored, if there is one. @param {Repository} repository */
export const reach = (repository) => repository.periods.at(-1)?.to;

/**
 * The repositories that can restore something. The first one reaches furthest.
 * @param {Repository[]} repositories
 */
export const byReach = (repositories) =>
  repositories.filter(reach).sort((a, b) => Date.parse(String(reach(b))) - Date.parse(String(reach(a))));

/** The word for a repository in a command. @param {Repository} [repository] */
export const locationOf = (repository) => repository?.repository?.location.replace(/^(?=[-@])/, './') ?? 'REPOSITORY';

/** Says how a command reaches the directory or the bucket. @param {Repository} repository */
export function whereToRun({ repository: place }) {
  if (!place || place.host === 's3.amazonaws.com') return '';
  return place.location.startsWith('s3://') ? `Add --s3-endpoint with the URL of ${place.host}. `
    : `Run it on ${place.host}, which has the directory. `;
}

/** Shows a command of `varve` that needs no `--url`. @param {...Data} words */
export function repositoryCommand(...words) {
  const text = ['varve', ...words].map(quote).join(' ');
  return h('div', 'command', h('pre', null, text), copyButton(text, `Copy the ${words[0]} command`));
}

/** The words that make a command talk to this server. @param {string} option */
export const thisServer = (option) => [option, base.slice(0, -1)];
