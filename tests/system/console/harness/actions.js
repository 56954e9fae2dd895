// What a user does with dialogs, and with the commands that they show.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { VARVE } from './node.js';
import { PATIENCE_MS, eventually } from './waiting.js';

export const press = (scope, name) => scope.getByRole('button', { name, exact: true }).click();

/** Presses a button, and returns the dialog that it opens. */
export async function openDialog(page, name, scope = page) {
  await press(scope, name);
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  return dialog;
}

/** Presses a button of a dialog, and returns when the dialog has closed. */
export async function submit(dialog, name) {
  await press(dialog, name);
  await dialog.page().locator('dialog').waitFor({ state: 'detached' }); // A closed dialog loses its role earlier.
}

/** Copies the command of this name in `scope`, runs it in bash with further `words`, and returns its output. */
export async function paste(server, scope, program, words = '', cwd = undefined) {
  const page = scope.page();
  await page.evaluate(() => navigator.clipboard.writeText(''));
  await press(scope, `Copy the ${program} command`);
  const command = await eventually(async () => await page.evaluate(() => navigator.clipboard.readText()) || false);
  const env = {
    ...process.env,
    VARVE,
    LC_ALL: 'C.UTF-8',
    ...(server.secret && { VARVE_SECRET: server.secret, VARVE_TLS_CA: server.caFile, CURL_CA_BUNDLE: server.caFile }),
  };
  const script = `varve() { "$VARVE" "$@"; }\ncurl() { command curl --fail --noproxy '*' "$@"; }\n${command} ${words}`;
  return (await promisify(execFile)('bash', ['-c', script], { env, cwd, timeout: PATIENCE_MS })).stdout;
}
