// Runs all test files in one process, so that they share the browser and the servers.
import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { runTests } from './harness/index.js';
import { readCommandLine } from './harness/setup.js';

const { values, positionals } = readCommandLine(`Usage: tests/system/console/run [OPTION]... [FILE]...
Tests the console in Chromium, against real servers. A FILE is the name of a file in tests/, such as keys.

  --only REGEXP    runs only the tests whose name matches
  --failures DIR   saves a screenshot of each page of a failed test`, {
  only: { type: 'string' },
  failures: { type: 'string' },
});

const directory = new URL('tests/', import.meta.url);
const files = positionals.length > 0
  ? positionals.map((name) => `${basename(name, '.test.js')}.test.js`)
  : readdirSync(directory).filter((name) => name.endsWith('.test.js')).sort();
for (const file of files) await import(new URL(file, directory));
await runTests(new RegExp(values.only ?? ''), values.failures);
