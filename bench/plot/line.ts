/** A line with its name at its right end, in the same color. */
import type { LineSeriesOption } from "echarts";
import { textColorOf } from "./style.ts";

export interface Line {
  /** An empty name is not shown. */
  readonly name: string;
  readonly color: string;
  /** 0 draws only the markers. */
  readonly width: number;
  readonly points: readonly (readonly number[])[];
  readonly dashed?: boolean;
  /** Draws a marker at each point. A thick line gets filled markers and a bold name. */
  readonly marked?: boolean;
}

export function line(of: Line): LineSeriesOption {
  const { name, color, width, points, dashed = false, marked = false } = of;
  const bold = marked && width >= 3;
  return {
    type: "line",
    name,
    data: points.map((point) => [...point]),
    symbol: marked ? (bold ? "circle" : "emptyCircle") : "none",
    symbolSize: 8,
    lineStyle: { color, width, type: dashed ? "dashed" : "solid" },
    itemStyle: { color },
    endLabel: {
      show: name !== "",
      formatter: name,
      color: textColorOf(color),
      fontSize: 14,
      fontWeight: bold ? "bold" : "normal",
      distance: 12,
    },
    labelLayout: { moveOverlap: "shiftY" },
  };
}
