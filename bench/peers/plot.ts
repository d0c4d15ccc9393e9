/** Plots the ratio to Redis of each row, with one panel per configuration. */
import type { EChartsOption } from "echarts";
import type { Plot } from "../plot/render.ts";
import { frame, INK } from "../plot/style.ts";

const [WIDTH, TOP, GAP, ROW_PIXELS] = [1040, 100, 28, 30];
const REDIS_LINE = { symbol: "none", label: { show: false }, lineStyle: { color: INK } };
const BAR_COLOR = "#9ccdec";

export function ratioPlot(
  points: string[],
  panels: readonly { name: string; cells: readonly ({ value: number } | undefined)[] }[],
  { statistic = "Medians", title = "Throughput relative to Redis" } = {},
): Plot {
  const subtitle = `${statistic} of the rounds. The dashed line is Redis.`;
  const base = frame({ title, subtitle, xName: "", yName: "" });
  const values = panels.map(({ cells }) => cells.map((cell) => cell?.value ?? "-"));
  const max = Math.ceil(2 * Math.max(1.1, ...values.flat().map((each) => Number(each) || 0))) / 2;
  const left = 40 + 7.5 * Math.max(...points.map((point) => point.length));
  const [width, height] = [(WIDTH - left) / panels.length - GAP, points.length * ROW_PIXELS];
  const bars = values.map((data, at) => ({
    type: "bar" as const,
    xAxisIndex: at,
    yAxisIndex: at,
    data,
    color: BAR_COLOR,
    label: {
      show: true,
      position: "insideLeft" as const,
      color: INK,
      fontSize: 14,
      formatter: ({ value }: { value: unknown }) => Number(value).toFixed(2),
    },
    markLine: { ...REDIS_LINE, data: [{ xAxis: 1 }] },
  }));
  const xAxis = { ...base.xAxis, min: 0, max, interval: 0.5 };
  const option: EChartsOption = {
    ...base,
    grid: panels.map((_, at) => ({ left: left + at * (width + GAP), top: TOP, width, height })),
    xAxis: panels.map(({ name }, gridIndex) => ({ ...xAxis, gridIndex, name })),
    yAxis: panels.map((_, gridIndex) => ({
      ...base.xAxis,
      type: "category" as const,
      data: points,
      gridIndex,
      inverse: true,
      show: gridIndex === 0,
    })),
    series: bars,
  };
  return { name: "ratios", width: WIDTH, height: TOP + height + 70, option };
}
