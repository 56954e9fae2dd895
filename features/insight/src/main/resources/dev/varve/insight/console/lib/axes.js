// The ranges and labels of a chart's axes.
import { count, dateTime, size } from './format.js';
/** @import { Line } from './answers.js' */

/** Distances of ticks that these formats show without rounding. */
export const VALUE_STEPS = new Map([
  [size, Array.from({ length: 50 }, (_, i) => 2 ** i)],
  [count, Array.from({ length: 12 }, (_, i) => [1, 2, 5].map((n) => n * 10 ** i)).flat()],
]);

/** Distances of ticks in seconds. They are close together, so that a narrow chart also has several labels. */
export const TIME_STEPS = [10, 15, 20, 30, ...[1, 2, 3, 5, 10, 15, 20, 30].map((minutes) => minutes * 60),
  ...[1, 2, 3, 4, 6, 8, 12].map((hours) => hours * 3600)];

const day = new Intl.DateTimeFormat('en-US', { month: 'short', day: 'numeric' }).format;

/** Labels ticks with their time of day, and midnight with its date. @param {number[]} ticks in seconds */
export function timeLabels(ticks) {
  const withSeconds = ticks.some((tick) => tick % 60 !== 0);
  return ticks.map((tick) => {
    const time = dateTime(tick * 1000).slice(11);
    return time === '00:00:00' ? day(tick * 1000) : time.slice(0, withSeconds ? 8 : 5);
  });
}

/**
 * Returns the top of the value axis. A short spike would flatten everything else, so the axis ends below it, and `peak`
 * has its value. A spike that still lasts is not cut, and neither is one on a line that is otherwise zero.
 * @param {Line[]} lines
 * @param {number} least the lowest top
 * @returns {{top: number, peak?: number}}
 */
export function valueRange(lines, least) {
  const highest = (lines[0]?.values ?? [])
    .map((_, i) => Math.max(...lines.map((line) => line.values[i] ?? -1)))
    .filter((value) => value >= 0);
  const sorted = highest.toSorted((a, b) => a - b);
  const peak = sorted.at(-1) ?? 0;
  const usual = sorted[Math.floor(0.95 * sorted.length)] ?? 0;
  const top = Math.max(least, 2 * usual);
  const isSpike = usual > 0 && peak > 2 * top && Number(highest.at(-1)) <= top;
  return isSpike ? { top, peak } : { top: Math.max(least, 1.1 * peak) };
}
