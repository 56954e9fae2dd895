// The axes of the charts.
import assert from 'node:assert/strict';
import { eventually, test } from '../harness/index.js';

/** Opens Overview with a history of these series, and returns the page. It records the texts that it draws. */
async function openHistory(open, { step, length, series, period = '10m', ...options }) {
  const page = await open('#/users', options);
  const times = Array.from({ length }, (_, i) => 1798020000 + step * i);
  await page.route(/admin\/history/, (route) => route.fulfill({ json: { missing: [], nodes: [{
    node: 'node1', times, series: Object.entries(series).map(([name, value]) => ({ name, values: times.map(value) })),
  }] } }));
  await page.evaluate((hash) => {
    const { prototype } = CanvasRenderingContext2D;
    const { fillText } = prototype;
    prototype.fillText = function record(text, ...place) {
      (this.canvas.texts ??= new Set()).add(text);
      fillText.call(this, text, ...place);
    };
    location.hash = hash;
  }, `#/overview?period=${period}`);
  return page;
}

const chart = (page, title) => page.locator('.chart', { hasText: title });
const labels = (page, title) => chart(page, title).locator('canvas').evaluate((canvas) => [...canvas.texts ?? []]);

test('a time axis has several labels, and names its zone', async ({ open }) => {
  for (const [period, step, length] of [['10m', 2, 40], ['10m', 2, 300], ['1d', 60, 1440]]) {
    const page = await openHistory(open, { period, step, length, series: { freeBytes: () => 5 * 2 ** 30 },
      timezone: 'Asia/Kathmandu' });
    await eventually(async () => {
      const times = (await labels(page, 'Free disk')).filter((text) => /^\d\d:\d\d|^Dec/.test(text));
      assert.ok(times.length >= 3, String(times));
      assert.equal(times.includes('Dec 24'), period === '1d');
    });
    assert.match(await chart(page, 'Free disk').innerText(), /UTC\+5:45[^]*node1 5\.0\sGiB/);
    await page.getByText(/^Times are in Asia\/Kath?mandu \(UTC\+5:45\)\.$/).waitFor();
  }
});

test('a short spike does not flatten a chart, and its peak is named', async ({ open }) => {
  const page = await openHistory(open, { step: 2, length: 300, series: {
    connections: (_, i) => (i === 100 ? 9000 : 20),
    reads: (_, i) => (i === 299 ? 9000 : 20),
    errors: (_, i) => (i === 100 ? 9000 : 0),
  } });
  const top = async (title) => Math.max(...(await labels(page, title)).map((text) => +text.replace(',', '') || 0));

  await chart(page, 'Connections').getByText('Peak, off the chart 9,000').waitFor();
  await eventually(async () => assert.equal(await top('Connections'), 40));
  assert.ok(await top('Requests per second') >= 5000, 'a spike that lasts is drawn');
  assert.ok(await top('Errors per second') >= 5000, 'so is one that has nothing to flatten');
});
