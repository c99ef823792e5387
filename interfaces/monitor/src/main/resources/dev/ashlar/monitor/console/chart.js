import { html, svg } from './dom.js';
import { bytes, latency, rate } from './format.js';

const MINUTE_MS = 60_000;

const powerOfTwo = (value, minimum) => 2 ** Math.ceil(Math.log2(Math.max(minimum, value)));

/** The next multiple of an eighth of a power of two, so that a chart of sizes uses most of its height. */
function roundSize(value) {
  const unit = powerOfTwo(value, 1 << 20) / 8;
  return Math.max(1 << 20, Math.ceil(value / unit) * unit);
}

function roundDecimal(value) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1000, value)));
  return unit * [1, 2, 5, 10].find(factor => unit * factor >= value);
}

/** The units of a y axis: how to print a value, and the top of the axis for a peak. */
export const RATE = { format: rate, top: peak => powerOfTwo(peak * 1.02, 1 << 20) };
export const SIZE = { format: bytes, top: roundSize };
export const LATENCY = { format: latency, top: roundDecimal };

/**
 * A line chart. `axis` is { from, to, labels, maxGap }; a line is interrupted between samples that are further apart
 * than `maxGap`. Each series is { label, color, summary, samples }, where a sample is [x, y], in the order of x. The
 * class `line` in its color leaves out the area below it.
 */
export function lineChart(axis, unit, series) {
  const peak = Math.max(0, ...series.flatMap(({ samples }) => samples.map(([, y]) => y)));
  const top = unit.top(peak);
  const position = ([x, y]) => [100 * (x - axis.from) / (axis.to - axis.from), 100 - 100 * y / top]
    .map(value => Math.max(0, value).toFixed(2));

  function plot(run) {
    // A single sample becomes a line without length, which its round ends show as a dot.
    const points = (run.length > 1 ? run : [run[0], run[0]]).map(position);
    return [
      svg('polygon', { points: [[points[0][0], 100], ...points, [points.at(-1)[0], 100]].join(' ') }),
      svg('polyline', { points: points.join(' ') }),
    ];
  }

  const description = `${series.map(each => each.label).join(' and ')}, peak ${unit.format(peak)}`;
  return [
    html('p.legend', series.map(({ label, color, summary }) =>
      html(`span.key.${color}`, `${label} `, html('strong', summary)))),
    html('div.chart',
      html('div.y-axis', [unit.format(top), unit.format(top / 2), '0'].map(label => html('span', label))),
      svg('svg', { viewBox: '0 -1 100 102', preserveAspectRatio: 'none', role: 'img', 'aria-label': description },
        [0, 50, 100].map(y => svg('line', { x1: 0, x2: 100, y1: y, y2: y })),
        series.map(({ color, samples }) => svg(`g.${color}`, runs(samples, axis.maxGap).map(plot)))),
      html('div.x-axis', axis.labels.map(label => html('span', label)))),
  ];
}

function runs(samples, maxGap) {
  const all = [];
  samples.forEach((sample, i) => {
    if (i === 0 || sample[0] - samples[i - 1][0] > maxGap) all.push([]);
    all.at(-1).push(sample);
  });
  return all;
}

/** The byte rates of the last minutes. Samples have `ageMs`, oldest first; each series is { label, field, color }. */
export function recentRates(samples, series) {
  const minutes = Math.max(1, Math.round((samples[0]?.ageMs ?? 0) / MINUTE_MS));
  const to = -(samples.at(-1)?.ageMs ?? 0);
  const axis = { from: to - minutes * MINUTE_MS, to, labels: [`${minutes} min ago`, 'now'], maxGap: Infinity };
  return lineChart(axis, RATE, series.map(({ label, field, color }) => ({
    label,
    color,
    summary: rate(samples.at(-1)?.[field] ?? 0),
    samples: samples.map(sample => [-sample.ageMs, sample[field]]),
  })));
}
