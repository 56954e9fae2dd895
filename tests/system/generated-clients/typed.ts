// Uses the types that openapi-typescript has made, by its client openapi-fetch.
import createClient from 'openapi-fetch';
import { expect, firstLine } from './checks';
import type { components, paths } from './schema';

export async function run(url: string, prefix: string): Promise<void> {
  const varve = createClient<paths>({ baseUrl: url });
  const [a, b] = [`${prefix}a`, `${prefix}b`];

  // The client would turn the value into JSON.
  await varve.PUT('/v1/key', { params: { query: { key: a } }, body: 'one', bodySerializer: (value) => value });
  const got = await varve.GET('/v1/key', { params: { query: { key: a } }, parseAs: 'text' });
  expect(got.data, 'one');

  const stored = await varve.POST('/v1/batch', {
    body: { if: [{ key: a, revision: got.response.headers.get('ETag')! }], do: [{ put: { key: b, value: 'two' } }] },
  });
  const page = await varve.GET('/v1/keys', { params: { query: { prefix, reverse: true, limit: 1, revisions: true } } });
  expect(page.data, { entries: [{ key: b, value: 'two', revision: stored.data?.revision }], next: b });

  const read = (await varve.POST('/v1/read', { body: { keys: [`${prefix}none`, b] } })).data!;
  expect(read.entries.map((entry) => entry && entry.value), [null, 'two']);

  const body = { if: [{ prefix, unchangedSince: read.revision }], do: [{ delete: { key: b } }] };
  expect((await varve.POST('/v1/batch', { body })).error, undefined);
  expect((await varve.POST('/v1/batch', { body })).error?.code, 'precondition-failed');

  const query = { prefix, after: read.revision };
  const watch = await varve.GET('/v1/watch', { params: { query }, parseAs: 'stream' });
  const line: components['schemas']['WatchLine'] = JSON.parse(await firstLine(watch.data));
  expect(line.changes, [{ delete: { key: b } }]);
}
