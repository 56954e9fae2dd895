// Numbers and times as text. A no-break space separates a number from its unit.

export const count = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 }).format;

/** Rounds to about three digits. @param {number} n */
export const decimal = (n) => (n >= 99.95 ? count(n) : String(+n.toFixed(n < 1 ? 2 : 1)));

/** @param {number} n @param {string} noun */
export const plural = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

/** Such as "a, b, and c". @param {string[]} words */
export const listed = (words) => new Intl.ListFormat('en-US').format(words);

/** @param {number} bytes */
export function size(bytes) {
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const n = bytes / 1024 ** power;
  return `${power && n < 99.95 ? n.toFixed(1) : count(n)}\xa0${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  /** @type {[number, number, string][]} */
  const units = [[1728e5, 864e5, 'd'], [72e5, 36e5, 'h'], [12e4, 6e4, 'min'], [1e3, 1e3, 's']];
  const [, length, unit] = units.find(([from]) => ms >= from) ?? [0, 1, 'ms'];
  const n = ms / length;
  return `${length === 6e4 || (length > 6e4 && n >= 10) ? count(n) : decimal(n)}\xa0${unit}`;
}

/** @type {[number, string][]} The units of an expiry, with their milliseconds. */
export const TIME_UNITS = [[864e5, 'd'], [36e5, 'h'], [6e4, 'min'], [1e3, 's']];

/** The time until a deadline in two units, such as "2 d 12 h". @param {number} ms */
export function timeLeft(ms) {
  if (ms < 6e4) return duration(ms);
  const largest = (/** @type {number} */ time) => TIME_UNITS.findIndex(([length]) => time >= length);
  const [step] = TIME_UNITS[largest(ms) + 1];
  const rounded = Math.round(ms / step) * step;
  const [[length, unit], [part, partUnit]] = TIME_UNITS.slice(largest(rounded));
  const rest = Math.round(rounded % length / part);
  return `${count(Math.floor(rounded / length))}\xa0${unit}${rest ? ` ${rest}\xa0${partUnit}` : ''}`;
}

/** @param {number} share from 0 to 1 */
export const percent = (share) => `${share > 0 && share < 0.005 ? '<1' : Math.round(share * 100)}\xa0%`;

/** Local date and time, such as 2026-12-23 10:00:00. @param {string | number} time */
export const dateTime = (time) => new Date(time).toLocaleString('sv-SE');

/** The browser's present offset, such as UTC+5:30. */
export function zoneOffset() {
  const minutes = -new Date().getTimezoneOffset();
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  return minutes ? `UTC${minutes < 0 ? '−' : '+'}${hours}${rest ? `:${rest}` : ''}` : 'UTC';
}

/** The browser's zone, such as "Asia/Kolkata (UTC+5:30)". */
export function zone() {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return timeZone === zoneOffset() ? timeZone : `${timeZone} (${zoneOffset()})`;
}

/** Such as "5 min ago" or "in 3 d". @param {string | number} time */
export function relative(time) {
  const ms = Math.round((Date.now() - new Date(time).getTime()) / 1000) * 1000;
  return ms === 0 ? 'now' : ms > 0 ? `${duration(ms)} ago` : `in ${timeLeft(-ms)}`;
}
