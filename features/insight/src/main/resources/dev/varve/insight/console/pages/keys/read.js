// Reads values.
import { broken, escaped, h, send } from './frame.js';

/** Null for a missing key. @param {Bytes} key @param {number} [limit] @returns {Promise<Version | null>} */
export async function read(key, limit) {
  const headers = limit ? { Range: `bytes=0-${limit - 1}` } : undefined;
  try {
    const answer = await send({ path: 'v1/key', query: { key }, headers });
    const left = answer.headers.get('Varve-Expires-In');
    const deadline = left ? Date.now() + Number(left) : 0;
    const value = new Uint8Array(await answer.arrayBuffer().catch(broken));
    const bytes = Number(answer.headers.get('Content-Range')?.split('/')[1] ?? value.length);
    return { value: value.subarray(0, limit), bytes, deadline, etag: answer.headers.get('ETag') ?? '' };
  } catch (error) {
    const { code } = /** @type {any} */ (error);
    if (code === 'wrong-type') return { value: null, bytes: 0, deadline: 0, etag: '*' };
    if (code === 'key-not-found') return null;
    throw error;
  }
}

/** @param {Bytes} key @param {number} [limit] */
export async function readString(key, limit) {
  const version = await read(key, limit);
  if (!version?.value) throw new Error('The key was deleted or replaced meanwhile.');
  return { ...version, value: version.value };
}

/** @param {Bytes} key */
export const fileName = (key) =>
  escaped(key).replace(/.*\//, '').replace(/[\\<>:"|?*]+/g, '_').slice(-100).replace(/^[.-]+/, '') || 'value';

/** @param {any} bytes @param {string} name */
export const fileOf = (bytes, name, type = 'application/octet-stream') => new File([bytes], name, { type });

/** @param {Bytes} key */
export async function download(key) {
  const url = URL.createObjectURL(fileOf((await readString(key)).value, ''));
  h('a', { href: url, download: fileName(key) }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}
