// Requests to the server's public routes, and the secret that they carry.
import { percentEncode } from './bytes.js';

/** @import { Call, Query } from './calls.js' */

/** The address of the server, with the path of a proxy. */
export const base = new URL('..', location.href).href;

/**
 * Emits `offline` and `online` with each request, `refused` if the server rejects the secret, and `forbidden` if a
 * request lacks a right.
 */
export const events = new EventTarget();

const SECRET = `varve-secret ${base}`;
export const secret = () => sessionStorage.getItem(SECRET);

/** @param {string | null} value */
export const setSecret = (value) => (value ? sessionStorage.setItem(SECRET, value) : sessionStorage.removeItem(SECRET));

/** An error answer. The status is 0 if the server did not answer. */
export class ApiError extends Error {
  /** @param {number} status @param {any} problem @param {Headers} [headers] */
  constructor(status, problem, headers) {
    super(problem.detail ?? `The server answered with status ${status}.`);
    this.status = status;
    /** @type {string | undefined} */
    this.code = problem.code;
    /** @type {string | undefined} */
    this.reason = problem.reason;
    /** @type {string | undefined} */
    this.remedy = problem.remedy;
    this.headers = headers;
  }
}

/** @param {Query} [query] */
export const queryText = (query = {}) => Object.entries(query)
  .flatMap(([name, value]) => (value === null || value === undefined || value === false ? []
    : [`${name}=${percentEncode(value instanceof Uint8Array ? value : String(value))}`]))
  .join('&').replace(/^(?=.)/, '?');

/** @param {Call} call */
function unanswered(call) {
  call.signal?.throwIfAborted();
  events.dispatchEvent(new Event('offline'));
  return new ApiError(0, {
    detail: 'The server does not answer.', remedy: call.method && 'The change may have been made.',
  });
}

/**
 * Sends a request, and reads its answer with `read`. The default timeout is 5 s for reads, and 30 s for changes.
 * @template T
 * @param {Call} call
 * @param {(response: Response) => T | Promise<T>} read
 */
async function exchange(call, read) {
  const timeout = String(call.query?.timeout ?? (call.method ? '30s' : '5s'));
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), parseInt(timeout) * (/\dm$/.test(timeout) ? 6e4 : 1e3) + 4e3);
  const token = secret();
  try {
    const response = await fetch(base + call.path + queryText({ ...call.query, timeout }), {
      method: call.method,
      body: /** @type {BodyInit | undefined} */ (call.body),
      headers: { 'X-Requested-With': 'varve', ...(token && { Authorization: `Bearer ${token}` }), ...call.headers },
      credentials: 'omit', // Otherwise a 401 opens the browser's own password dialog.
      signal: AbortSignal.any(call.signal ? [call.signal, late.signal] : [late.signal]),
    });
    const problem = response.ok ? {} : await response.json().catch(() => ({}));
    if (response.status >= 500 && !problem.code) throw new Error('a gateway answered');
    events.dispatchEvent(new CustomEvent('online', { detail: response.headers }));
    if (response.ok) return await read(response);
    if (response.status === 401 && token && token === secret()) events.dispatchEvent(new Event('refused'));
    else if ([401, 403].includes(response.status) && call.path !== 'v1/whoami') {
      events.dispatchEvent(new Event('forbidden'));
    }
    throw new ApiError(response.status, problem, response.headers);
  } catch (error) {
    throw error instanceof ApiError ? error : unanswered(call);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the answer as soon as its headers are there, or throws an ApiError. @param {Call} call */
export const send = (call) => exchange(call, (response) => response);

/** Returns the JSON of the answer, or throws an ApiError. @param {Call} call @returns {Promise<any>} */
export const json = (call) => exchange(call, (response) => (response.status === 204 ? null : response.json()));
