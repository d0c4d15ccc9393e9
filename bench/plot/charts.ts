/** The general charts: lines, dots and horizontal bars, each in one or more stacked panels. */
import type { EChartsOption } from "echarts";
import type { Plot } from "./render.ts";
import { COLORS, frame, INK, INK_SOFT, symbolOf } from "./style.ts";

/** A string as `x` makes a category axis, and a number makes a value axis. */
export type ChartPoint = readonly [series: string, x: string | number, y: number];

export interface Chart {
  /** The file name without an extension. */
  readonly name: string;
  readonly title: string;
  readonly subtitle: string;
  readonly xName?: string;
  /** All panels of a line chart get the same axes, so that they can be compared. */
  readonly sharesScales?: boolean;
  readonly panels: readonly {
    readonly title?: string;
    readonly yName: string;
    readonly points: readonly ChartPoint[];
  }[];
}

const PALETTE = [...COLORS, INK_SOFT];
const WIDTH = 1040;
const TOP = 124;
const PANEL_GAP = 72;
const BAR_PIXELS = 17;

export function lineChart(chart: Chart): Plot {
  return draw(chart, "lines");
}

/** For values of very different sizes: the scale is logarithmic. */
export function dotChart(chart: Chart): Plot {
  return draw(chart, "dots");
}

export function barChart(chart: Chart): Plot {
  return draw(chart, "bars");
}

function draw(chart: Chart, kind: "lines" | "dots" | "bars"): Plot {
  const { name, panels, xName = "", sharesScales, ...texts } = chart;
  const bars = kind === "bars";
  const base = frame({ ...texts, xName, yName: "" });
  const all = panels.flatMap(({ points }) => points);
  const names = [...new Set(all.map(([series]) => series))];
  const xs = [...new Set(all.map(([, x]) => x))];
  const categories = typeof xs[0] === "string";
  const lineHeight = panels.length === 1 ? 360 : sharesScales ? 140 : 200;
  const height = bars ? xs.length * (names.length + 1) * BAR_PIXELS : lineHeight;
  const left = bars ? 40 + 7.5 * Math.max(...xs.map((x) => String(x).length)) : 100;
  const xAxes = panels.map(({ points }, gridIndex) => ({
    ...base.xAxis,
    gridIndex,
    inverse: bars,
    ...(sharesScales && { ...rangeOf(all, 1), name: gridIndex === panels.length - 1 ? xName : "" }),
    ...(categories && { type: "category" as const, data: xs }),
    ...(kind === "dots" && {
      data: [...new Set(points.map(([, x]) => x))],
      axisLabel: { ...base.xAxis.axisLabel, fontSize: 13, interval: 0 },
      splitLine: { ...base.xAxis.splitLine, show: true },
    }),
  }));
  const yAxes = panels.map(({ yName }, gridIndex) => {
    const scale = sharesScales && { ...rangeOf(all, 2), splitNumber: 3 };
    const type = kind === "dots" && { type: "log" as const };
    return { ...base.yAxis, ...scale, ...type, gridIndex, name: yName, nameGap: bars ? 34 : 72 };
  });
  const series = panels.flatMap(({ points }, panel) =>
    [...Map.groupBy(points, ([series]) => series)].map(([series, own]) => {
      const index = names.indexOf(series);
      const color = PALETTE[index % PALETTE.length] ?? INK;
      const shared = { name: series, xAxisIndex: panel, yAxisIndex: panel, itemStyle: { color } };
      if (!bars) {
        const symbol = categories ? symbolOf(index) : "none";
        const data = own.map(([, x, y]) => [x, y]);
        if (kind === "dots") {
          // Side by side, so that equal values do not hide each other.
          const symbolOffset = [12 * (index - (names.length - 1) / 2), 0];
          return { ...shared, type: "scatter" as const, symbol, symbolOffset, data };
        }
        return { ...shared, type: "line" as const, symbol, symbolSize: 8, data };
      }
      const label = { show: true, position: "right" as const, color: INK };
      const data = own.map(([, x, y]) => ({ value: [y, x], label: { formatter: rounded(y) } }));
      return { ...shared, type: "bar" as const, barCategoryGap: BAR_PIXELS, label, data };
    }),
  );
  const topOf = (panel: number) => TOP + panel * (height + PANEL_GAP);
  const titles = panels.flatMap(({ title: text }, at) => {
    const textStyle = { ...base.title.textStyle, fontSize: 16 };
    return text === undefined
      ? []
      : { text, textStyle, left: WIDTH - 65, textAlign: "right" as const, top: topOf(at) - 30 };
  });
  const option: EChartsOption = {
    ...base,
    title: [base.title, ...titles],
    legend: { left: 24, top: 82, itemGap: 16, textStyle: { fontSize: 14, color: INK } },
    grid: panels.map((_, at) => ({ left, right: 70, height, top: topOf(at) })),
    xAxis: bars ? yAxes : xAxes,
    yAxis: bars ? xAxes : yAxes,
    series,
  };
  return { name, width: WIDTH, height: topOf(panels.length), option };
}

function rangeOf(points: readonly ChartPoint[], coordinate: 1 | 2) {
  const values = points.map((point) => Number(point[coordinate])).filter(Number.isFinite);
  return { min: Math.floor(Math.min(...values)), max: Math.ceil(Math.max(...values)) };
}

function rounded(value: number): string {
  return value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
}
