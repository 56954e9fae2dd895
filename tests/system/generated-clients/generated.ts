// Uses the client that OpenAPI Generator has made for TypeScript.
import { expect, firstLine } from './checks';
import { Configuration, KeysApi, WatchLineFromJSON } from './typescript-fetch';

export async function run(url: string, prefix: string): Promise<void> {
  const keys = new KeysApi(new Configuration({ basePath: url }));
  const [a, b] = [`${prefix}a`, `${prefix}b`];

  await keys.putKey({ key: a, body: new Blob(['one']), ttl: '90000ms' });
  const got = await keys.getKeyRaw({ key: a });
  expect(await (await got.value()).text(), 'one');

  const stored = await keys.batch({
    batch: {
      _if: [{ key: a, revision: got.raw.headers.get('ETag')! }],
      _do: [{ expire: { key: a, ttl: null } }, { increment: { key: b, by: 5 } }],
    },
  });
  expect(stored.results.map((result) => result.value), [undefined, '5']);

  const page = await keys.listKeys({ prefix, limit: 1, revisions: true });
  expect([page.entries, page.next], [[{ key: a, value: 'one', revision: stored.revision }], a]);

  const read = await keys.readKeys({ read: { keys: [`${prefix}none`, b], ranges: [{ prefix, after: page.next }] } });
  expect(read.entries.map((entry) => entry && entry.value), [null, '5']);
  expect(read.ranges[0].entries?.map((entry) => entry.key), [b]);

  await keys.batch({ batch: { _if: [{ prefix, unchangedSince: read.revision }], _do: [{ _delete: { key: b } }] } });
  const watch = await keys.watchRaw({ key: b, after: read.revision });
  const line = WatchLineFromJSON(JSON.parse(await firstLine(watch.raw.body)));
  expect(line.changes?.map((change) => change._delete?.key), [b]);
}
