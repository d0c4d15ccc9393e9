/** The main plot: mean write latency by quorum, next to theory, with a panel for each delay. */
import { line } from "../../plot/line.ts";
import type { Plot } from "../../plot/render.ts";
import { COLORS, INK, INK_SOFT } from "../../plot/style.ts";
import { whiskers } from "../../plot/whiskers.ts";
import { describeDelay, plural } from "../../runner/words.ts";
import { describeLoad } from "../format.ts";
import { estimateMean } from "../noise.ts";
import { longDelayResults, measuredRows, type QuorumRow, type Results } from "../results.ts";
import { quorumFrame } from "./by-quorum.ts";

const PANEL_WIDTH = 600;
const WIDTH_MIN = 960;
/** The distances of a panel's title and grid from the edges, in pixels. */
const PLACE = { titleTop: 84, top: 150, left: 84, right: 84 };

/** Undefined if no write was acknowledged. */
export function latencyPlot(results: Results): Plot | undefined {
  const shown = [results, longDelayResults(results) ?? []]
    .flat()
    .filter((each) => measuredRows(each, "quorum").length > 0);
  const width = Math.max(WIDTH_MIN, shown.length * PANEL_WIDTH);
  const panels = shown.map((each, index) => panelOf(each, index, width / shown.length));
  const [first] = panels;
  if (first === undefined) return undefined;
  const isRepeated = measuredRows(results, "quorum").some((row) => row.meansMs.length > 1);
  const errorBars = isRepeated ? " Error bars: 95% confidence intervals over the runs." : "";
  const subtext =
    `1 leader, ${plural(results.setting.followers, "follower")}. Theory: the simulated delay ` +
    `alone, with no processing time.${errorBars}`;
  return {
    name: "latency",
    width,
    height: 580,
    option: {
      ...first.base,
      title: [{ ...first.base.title, subtext }, ...panels.map(({ title }) => title)],
      grid: panels.map(({ grid }) => grid),
      xAxis: panels.map(({ base }, gridIndex) => ({ ...base.xAxis, gridIndex })),
      yAxis: panels.map(({ base }, gridIndex) => ({ ...base.yAxis, gridIndex })),
      series: panels.flatMap(({ series }) => series),
    },
  };
}

function panelOf(results: Results, index: number, width: number) {
  const { setting } = results;
  const rows = measuredRows(results, "quorum");
  const base = quorumFrame(setting, rows, {
    title: "Mean write latency by write quorum",
    note: "",
    yName: "Mean latency (ms)",
  });
  const failures = rows.reduce((sum, row) => sum + row.failures, 0);
  const failed = failures === 0 ? "" : `\nNot included: ${plural(failures, "failed write")}.`;
  const alone =
    measuredRows(results, "one-client").length > 0
      ? "\nThe runs with 1 client have fewer writes."
      : "";
  const left = index * width;
  return {
    base,
    title: {
      text: `Simulated delay: ${describeDelay(setting)}`,
      subtext: describeLoad(setting, rows) + alone + failed,
      left: left + 24,
      top: PLACE.titleTop,
      itemGap: 6,
      textStyle: { fontSize: 17, color: INK },
      subtextStyle: { fontSize: 14, color: INK_SOFT },
    },
    grid: {
      left: left + PLACE.left,
      width: width - PLACE.left - PLACE.right,
      top: PLACE.top,
      bottom: base.grid.bottom,
    },
    series: seriesOf(results).map((each) => ({ ...each, xAxisIndex: index, yAxisIndex: index })),
  };
}

function seriesOf(results: Results) {
  const rows = measuredRows(results, "quorum");
  const alone = measuredRows(results, "one-client");
  const theory = line({
    name: "theory",
    color: INK,
    points: rows.map((row) => [row.quorum, row.theoryMs]),
    width: 2,
    dashed: true,
    // Without markers, a run with a single quorum would show no theory at all.
    marked: true,
  });
  return [
    ...measuredSeries(rows, plural(results.setting.clients, "client"), COLORS[0]),
    ...(alone.length > 0 ? measuredSeries(alone, "1 client", COLORS[4]) : []),
    // Theory can be 0, where the axis would strike through its label.
    { ...theory, endLabel: { ...theory.endLabel, backgroundColor: "#ffffff" } },
  ];
}

function measuredSeries(rows: readonly QuorumRow[], name: string, color: string) {
  const points = rows.map((row) => [row.quorum, row.meanMs]);
  const intervals = rows
    .map(({ quorum, meansMs }) => ({ x: quorum, ...estimateMean(meansMs) }))
    .filter(({ margin }) => Number.isFinite(margin))
    .map(({ x, value, margin }) => ({ x, low: Math.max(0, value - margin), high: value + margin }));
  return [line({ name, color, points, width: 3, marked: true }), whiskers(intervals, { color })];
}
