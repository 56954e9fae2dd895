// What all commands share: their options, the npm packages, and a directory that is removed at the end.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const HERE = fileURLToPath(new URL('..', import.meta.url));

/** The root of the repository. */
export const ROOT = resolve(HERE, '../../..');

/** Holds the data of the servers, their logs, and the certificates. */
export const scratch = mkdtempSync(join(tmpdir(), 'varve-console-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true, maxRetries: 10 }));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => process.exit(1));

const COMMON_HELP = `
  --installed DIR  where npm installs playwright-core and axe-core. Default: target/console

  VARVE            the program. Default: ./varve
  CHROMIUM         the browser. Default: chromium on the PATH
  PATIENCE         the limit of each wait, in seconds. Default: 60
  PORT             the first port to try for servers. Default: 19000`;

let installed;

/** Parses the arguments as `util.parseArgs` does, and installs the packages unless they are there. */
export function readCommandLine(help, options) {
  const parsed = parseArgs({
    options: { ...options, installed: { type: 'string' }, help: { type: 'boolean' } },
    allowPositionals: true,
  });
  if (parsed.values.help) {
    console.log(help + COMMON_HELP);
    process.exit(0);
  }
  installed = resolve(parsed.values.installed ?? join(ROOT, 'target/console'));
  install();
  return parsed;
}

function install() {
  const lock = join(HERE, 'package-lock.json');
  const done = join(installed, 'installed-lock.json');
  if (existsSync(done) && readFileSync(done).equals(readFileSync(lock))) return;
  mkdirSync(installed, { recursive: true });
  for (const name of ['package.json', 'package-lock.json']) copyFileSync(join(HERE, name), join(installed, name));
  execFileSync('npm', ['ci', '--silent', '--no-audit', '--no-fund', '--ignore-scripts'], {
    cwd: installed,
    stdio: 'inherit',
  });
  copyFileSync(lock, done);
}

/** Loads one of the packages of package.json. */
export const library = (name) => createRequire(join(installed, 'package.json'))(name);
