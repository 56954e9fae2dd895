// Events as vertical lines on a chart. The pointer shows their text, and a click lists them.
import { h, render } from './dom.js';
import { dateTime, plural } from './format.js';
import { href } from './view.js';
/** @import uPlot from '../uplot/uPlot.js' */
/** @import { ServerEvent } from './answers.js' */

/** How near to a line the pointer must be. */
const REACH_PIXELS = 6;
const TEXTS_MAX = 3;

export class Marks {
  /** Oldest first. @type {ServerEvent[]} */
  events = [];
  /** Shows the events under the pointer. */
  tip = h('div', { class: 'tip', hidden: true });
  /** @type {ServerEvent[]} */
  #pointed = [];

  /** Returns the events of the chart's period, with their distance from its left edge. @param {uPlot} plot */
  #placed(plot) {
    const { min, max } = plot.scales.x;
    return this.events
      .map((event) => ({ event, seconds: Date.parse(event.time) / 1000 }))
      .filter(({ seconds }) => seconds >= Number(min) && seconds <= Number(max))
      .map(({ event, seconds }) => ({ event, left: plot.valToPos(seconds, 'x') }));
  }

  /** Draws failures last, so that no other line hides them. @param {uPlot} plot */
  draw(plot) {
    const { ctx, bbox } = plot;
    const style = getComputedStyle(document.body);
    const pixel = devicePixelRatio;
    ctx.save();
    for (const { event, left } of this.#placed(plot).sort((a, b) => +a.event.warning - +b.event.warning)) {
      const x = Math.round(bbox.left + left * pixel);
      ctx.fillStyle = style.getPropertyValue(event.warning ? '--bad' : '--edge');
      ctx.globalAlpha = event.warning ? 0.6 : 0.3;
      ctx.fillRect(x, bbox.top, pixel, bbox.height);
      ctx.globalAlpha = 1;
      ctx.fillRect(x - 2 * pixel, bbox.top - 5 * pixel, 5 * pixel, 5 * pixel);
    }
    ctx.restore();
  }

  /** Follows the pointer. All charts share their cursor, but only one shows the text. @param {uPlot} plot */
  point(plot) {
    const near = plot.over.matches(':hover') && Number(plot.cursor.left) >= 0
      ? this.#placed(plot).filter(({ left }) => Math.abs(left - Number(plot.cursor.left)) <= REACH_PIXELS) : [];
    this.#pointed = near.map(({ event }) => event);
    const first = this.#pointed.toSorted((a, b) => +b.warning - +a.warning).slice(0, TEXTS_MAX);
    this.tip.hidden = near.length === 0;
    plot.over.style.cursor = near.length ? 'pointer' : '';
    render(this.tip, this.#pointed.filter((event) => first.includes(event))
      .map((event) => h('p', null, h('b', null, dateTime(event.time).slice(11)), ' ', event.message)),
    near.length > TEXTS_MAX && h('p', null, `And ${plural(near.length - TEXTS_MAX, 'more event')}.`));
  }

  /** Lists the events under the pointer, and those of the five minutes before and after them. */
  open() {
    const times = this.#pointed.map((event) => Date.parse(event.time));
    if (times.length === 0) return;
    const [from, to] = [Math.min(...times) - 300_000, Math.max(...times) + 300_000]
      .map((time) => new Date(time).toISOString());
    location.assign(href('events', { from, to }));
  }
}
