// A line chart over time. Its legend has the values under the pointer, or else the newest ones.
import uPlot from '../uplot/uPlot.js';
import { h, render } from './dom.js';
import { count, dateTime, size } from './format.js';
/** @import { Line } from './answers.js' */

/** Distances of ticks that these formats show without rounding. */
const STEPS = new Map([
  [size, Array.from({ length: 50 }, (_, i) => 2 ** i)],
  [count, Array.from({ length: 12 }, (_, i) => [1, 2, 5].map((n) => n * 10 ** i)).flat()],
]);

/** @param {string} name */
const color = (name) => () => getComputedStyle(document.body).getPropertyValue(name);

/** @param {number} n */
export const dot = (n) => h('span', { class: 'dot', style: { '--color': `var(--c${n % 5})` } });

/** @param {string} title @param {(n: number) => string} format @param {AbortSignal} signal @param {number} least top */
export function chart(title, format, signal, least) {
  const area = h('div', { class: 'plot', role: 'img', 'aria-label': `Chart: ${title}` });
  const legend = h('div', 'legend');
  const moment = h('small');
  /** @type {uPlot | undefined} */
  let plot;
  /** @type {Line[]} */
  let lines = [];
  const dimensions = () => ({ width: area.clientWidth, height: area.clientHeight });

  function describe() {
    const index = plot?.cursor.idx ?? null;
    render(moment, index !== null && dateTime(Number(plot?.data[0][index]) * 1000).slice(11));
    render(legend, lines.map((line) => {
      const value = index === null ? line.values.slice(-3).filter((v) => v !== null).pop() : line.values[index];
      return h('span', line.dashed ? 'dashed' : null, dot(line.color), line.label, ' ',
        h('b', null, typeof value === 'number' ? format(value) : '–'));
    }));
  }

  /** @param {number[]} times @param {Line[]} next */
  function draw(times, next) {
    const same = String(lines.map((l) => l.label + l.color)) === String(next.map((l) => l.label + l.color));
    lines = next;
    /** @type {uPlot.AlignedData} */
    const data = [times, ...lines.map((line) => line.values)];
    const axis = { stroke: color('--muted'), font: '11px Inter, system-ui, sans-serif', ticks: { show: false } };
    if (plot && same) plot.setData(data);
    else {
      plot?.destroy();
      plot = new uPlot({
        ...dimensions(),
        padding: [8, 24, 0, 0],
        legend: { show: false },
        cursor: { y: false, drag: { x: false }, sync: { key: 'time' }, points: { show: false } },
        scales: { y: { range: (_, low, high) => [0, Math.max(least, high * 1.1)] } },
        axes: [
          { ...axis, size: 22, space: 64, grid: { show: false },
            values: (_, ticks) => ticks.map((t) => dateTime(t * 1000).slice(11, ticks[1] - ticks[0] < 60 ? 19 : 16)) },
          { ...axis, size: 62, space: 22, grid: { stroke: color('--line'), width: 1 },
            ...(STEPS.has(format) && { incrs: STEPS.get(format) }),
            values: (_, ticks) => ticks.map(format) }],
        series: [{}, ...lines.map((line, s) => ({
          stroke: color(`--c${line.color % 5}`), width: 1.5, dash: line.dashed ? [3, 3] : [],
          // A value between two gaps is no line, so it gets a point.
          points: { show: false, size: 3, filter: () => lines[s].values
            .flatMap((v, i, all) => (v !== null && (all[i - 1] ?? all[i + 1] ?? null) === null ? i : [])) },
        }))],
        hooks: { setCursor: [describe] },
      }, data, area);
    }
    describe();
  }

  const resized = new ResizeObserver(() => plot?.setSize(dimensions()));
  resized.observe(area);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => plot?.redraw(), { signal });
  signal.addEventListener('abort', () => {
    resized.disconnect();
    plot?.destroy();
  });
  return { draw, element: h('section', 'card', h('div', 'head', h('h2', null, title), moment), area, legend) };
}
