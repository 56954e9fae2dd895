// A line chart over time. Its legend has the values under the pointer, or else the newest ones.
import uPlot from '../uplot/uPlot.js';
import { TIME_STEPS, VALUE_STEPS, timeLabels, valueRange } from './axes.js';
import { h, render } from './dom.js';
import { dateTime, zoneOffset } from './format.js';
import { Marks } from './marks.js';
/** @import { Line, ServerEvent } from './answers.js' */

/** @param {string} name */
const color = (name) => () => getComputedStyle(document.body).getPropertyValue(name);

/** @param {number} n */
export const dot = (n) => h('span', { class: 'dot', style: { '--color': `var(--c${n % 5})` } });

/** @param {string} title @param {(n: number) => string} format @param {AbortSignal} signal @param {number} least top */
export function chart(title, format, signal, least) {
  const marks = new Marks();
  const area = h('div', { class: 'plot', role: 'img', 'aria-label': `Chart: ${title}`, onclick: () => marks.open() });
  const legend = h('div', 'legend');
  const moment = h('small');
  /** @type {uPlot | undefined} */
  let plot;
  /** @type {Line[]} */
  let lines = [];
  let range = valueRange(lines, least);
  const dimensions = () => ({ width: area.clientWidth, height: area.clientHeight });

  function describe() {
    const index = plot?.cursor.idx ?? null;
    render(moment, index !== null && `${dateTime(Number(plot?.data[0][index]) * 1000).slice(11)} `, zoneOffset());
    if (plot) marks.point(plot);
    render(legend, lines.map((line) => {
      const value = index === null ? line.values.slice(-3).filter((v) => v !== null).pop() : line.values[index];
      return h('span', line.dashed ? 'dashed' : null, dot(line.color), line.label, ' ',
        h('b', null, typeof value === 'number' ? format(value) : '–'));
    }), range.peak && h('span', null, 'Peak, off the chart ', h('b', null, format(range.peak))));
  }

  /** @param {number[]} times @param {Line[]} next */
  function draw(times, next) {
    const same = String(lines.map((l) => l.label + l.color)) === String(next.map((l) => l.label + l.color));
    lines = next;
    range = valueRange(lines, least);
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
        scales: { y: { range: () => [0, range.top] } },
        axes: [
          { ...axis, size: 22, space: 56, incrs: TIME_STEPS, grid: { show: false },
            values: (_, ticks) => timeLabels(ticks) },
          { ...axis, size: 62, space: 22, grid: { stroke: color('--line'), width: 1 },
            ...(VALUE_STEPS.has(format) && { incrs: VALUE_STEPS.get(format) }),
            values: (_, ticks) => ticks.map(format) }],
        series: [{}, ...lines.map((line, s) => ({
          stroke: color(`--c${line.color % 5}`), width: 1.5, dash: line.dashed ? [3, 3] : [],
          // A value between two gaps is no line, so it gets a point.
          points: { show: false, size: 3, filter: () => lines[s].values
            .flatMap((v, i, all) => (v !== null && (all[i - 1] ?? all[i + 1] ?? null) === null ? i : [])) },
        }))],
        hooks: { setCursor: [describe], draw: [(drawn) => marks.draw(drawn)] },
      }, data, area);
    }
    describe();
  }

  /** @param {ServerEvent[]} events oldest first */
  function mark(events) {
    marks.events = events;
    plot?.redraw(false);
  }

  const resized = new ResizeObserver(() => plot?.setSize(dimensions()));
  resized.observe(area);
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => plot?.redraw(), { signal });
  signal.addEventListener('abort', () => {
    resized.disconnect();
    plot?.destroy();
  });
  const element = h('section', 'card chart', h('div', 'head', h('h2', null, title), moment), area, legend, marks.tip);
  return { draw, mark, element };
}
