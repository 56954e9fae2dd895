// One Chromium, and tabs that record everything that the console must never do.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { HOST } from './clients.js';
import { library } from './setup.js';
import { PATIENCE_MS } from './waiting.js';

/** A name of this machine that the browser does not take for loopback, so it behaves as on a network. */
export const REMOTE_NAME = 'varve.test';

let started;

function executable() {
  const found = process.env.CHROMIUM ?? process.env.PATH.split(delimiter)
    .flatMap((directory) => [join(directory, 'chromium'), join(directory, 'chromium-browser')])
    .find(existsSync);
  if (!found) throw new Error('There is no chromium on the PATH. Install it, or set CHROMIUM.');
  return found;
}

const browser = () => (started ??= library('playwright-core').chromium.launch({
  executablePath: executable(),
  timeout: 3 * PATIENCE_MS,
  env: { ...process.env, LC_ALL: 'C.UTF-8' }, // Otherwise the name of a download can have only ASCII.
  args: [
    '--disable-gpu', '--disable-quic', '--no-first-run', '--no-proxy-server',
    '--disable-background-networking', '--disable-component-update', '--disable-sync',
    // Nothing else resolves, so no request can leave this machine.
    `--host-resolver-rules=MAP ${REMOTE_NAME} ${HOST}, MAP * ~NOTFOUND, EXCLUDE ${HOST}`,
  ],
}));

export async function closeBrowser() {
  await (await started)?.close();
}

/**
 * Opens a view in a new tab with its own storage, and returns Playwright's page. Violations of the policy, uncaught
 * errors, native dialogs and requests to other hosts are added to `faults`.
 *
 * @param {string} base the address of the server
 * @param {string} view such as `#/keys?prefix=app/`
 * @param {string[]} faults
 */
export async function openTab(base, view, faults, options = {}) {
  const { secret, scheme = 'light', width = 1280, height = 800, timezone = 'UTC' } = options;
  const context = await (await browser()).newContext({
    ignoreHTTPSErrors: true,
    colorScheme: scheme,
    viewport: { width, height },
    locale: 'en-US',
    timezoneId: timezone,
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  context.setDefaultTimeout(PATIENCE_MS);
  await watch(context, new URL(base).origin, faults);
  const page = await context.newPage();
  await page.goto(`${base}/console/${view}`);
  if (secret) await logIn(page, secret);
  return page;
}

/** Opens a page that is not the console, in a context of its own. */
export async function openPage(url) {
  const page = await (await (await browser()).newContext()).newPage();
  await page.goto(url);
  return page;
}

async function watch(context, origin, faults) {
  await context.addInitScript(() => addEventListener('securitypolicyviolation', (event) => {
    console.error(`Violation of ${event.effectiveDirective} by ${event.blockedURI} in ${event.sourceFile}`);
  }));
  context.on('weberror', (event) => faults.push(`uncaught: ${event.error().stack || event.error()}`));
  context.on('console', (message) => {
    // The browser also logs each answer with an error status, and each request to a node that is down.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) {
      faults.push(`logged: ${message.text()}`);
    }
  });
  context.on('request', (request) => {
    if (new URL(request.url()).origin !== origin) faults.push(`request to another host: ${request.url()}`);
    if (/vrv_/.test(request.url())) faults.push(`secret in an address: ${request.url()}`);
  });
  context.on('dialog', (dialog) => {
    faults.push(`native dialog: ${dialog.message()}`);
    dialog.dismiss().catch(() => {});
  });
}

/** Logs in by the form. On an open server, the form is behind a button. */
export async function logIn(page, secret) {
  const field = page.getByLabel('Secret', { exact: true });
  await page.getByRole('button', { name: 'Log in' }).first().waitFor();
  if (!await field.isVisible()) await page.getByRole('button', { name: 'Log in' }).click();
  await field.fill(secret);
  await field.press('Enter');
  await page.getByRole('button', { name: 'Log out' }).waitFor();
}
