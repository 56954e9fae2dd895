// The checks that every page and every dialog must pass.
import assert from 'node:assert/strict';
import { library } from './setup.js';
import { eventually } from './waiting.js';

/** A page that refreshes itself can change during a scan. A real finding is there in each scan. */
const SCANS_MAX = 3;

async function findings(page) {
  if (!await page.evaluate(() => 'axe' in globalThis)) await page.evaluate(library('axe-core').source);
  return page.evaluate(async () => {
    const { violations } = await globalThis.axe.run({ preload: false, resultTypes: ['violations'] });
    return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
  });
}

/** The elements that scroll sideways, among the page and its dialog. A table may scroll inside its own box. */
const overflowing = (page) => page.evaluate(() => [document.documentElement, ...document.querySelectorAll('dialog')]
  .filter((box) => box.scrollWidth > box.clientWidth || box.getBoundingClientRect().right > innerWidth)
  .map((box) => `${box.localName} has ${box.scrollWidth} px`));

/** Asserts that axe-core finds nothing in light, and in dark at 400 px, and that nothing scrolls sideways there. */
export async function assertAccessible(page, name = page.url()) {
  const size = page.viewportSize();
  for (const [colorScheme, width] of [['light', size.width], ['dark', 400]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ ...size, width });
    const where = `${name}, ${colorScheme}, ${width} px`;
    await eventually(async () => assertNone(await overflowing(page), where));
    let found = await findings(page);
    for (let scans = 1; found.length > 0 && scans < SCANS_MAX; scans++) found = await findings(page);
    assertNone(found, where);
  }
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize(size);
}

const assertNone = (found, where) => assert.ok(found.length === 0, [where, ...found].join('\n'));
