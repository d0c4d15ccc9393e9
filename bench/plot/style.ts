/** The font, colors and frame that all plots share. */
import type { EChartsOption } from "echarts";

/**
 * Arimo is bundled because a minimal system has no fonts. It has the same metrics as Arial and
 * Helvetica, so an SVG keeps its layout with those fallbacks.
 */
export const FONT_NAME = "Arimo";
const FONT_FAMILY = `${FONT_NAME}, Arial, Helvetica, sans-serif`;

/** The Okabe-Ito palette, which is safe for all types of color blindness. */
export const COLORS = [
  "#0072B2",
  "#E69F00",
  "#009E73",
  "#CC79A7",
  "#D55E00",
  "#56B4E9",
  "#8C6D1F",
] as const;

/** Markers that can be distinguished without color. */
export const SYMBOLS = ["circle", "rect", "triangle", "diamond", "roundRect", "pin"] as const;

export const INK = "#222222";
/** For secondary text, such as subtitles. */
export const INK_SOFT = "#555555";
const GRID_COLOR = "#e4e4e4";

export function colorOf(place: number): string {
  return COLORS[Math.max(0, place) % COLORS.length] ?? COLORS[0];
}

/** Darker variants of the light colors, for text on white. */
const TEXT_COLORS: Readonly<Record<string, string>> = {
  "#E69F00": "#A87000",
  "#56B4E9": "#2379AD",
};

export function textColorOf(color: string): string {
  return TEXT_COLORS[color] ?? color;
}

export function symbolOf(place: number): string {
  return SYMBOLS[Math.max(0, place) % SYMBOLS.length] ?? SYMBOLS[0];
}

export interface Frame {
  readonly title: string;
  /** May contain line breaks. */
  readonly subtitle: string;
  readonly xName: string;
  readonly yName: string;
  /** Space at the right for direct labels, in pixels; default 40. */
  readonly right?: number;
}

/** The title, axis names and margins. A plot adds its own scales and series. */
export function frame(plot: Frame) {
  const subtitleLines = plot.subtitle.split("\n").length;
  return {
    animation: false,
    backgroundColor: "#ffffff",
    textStyle: { fontFamily: FONT_FAMILY, color: INK },
    color: [...COLORS],
    title: {
      text: plot.title,
      subtext: plot.subtitle,
      left: 24,
      top: 18,
      itemGap: 8,
      textStyle: { fontFamily: FONT_FAMILY, fontSize: 21, fontWeight: "bold" as const, color: INK },
      subtextStyle: { fontFamily: FONT_FAMILY, fontSize: 14, lineHeight: 19, color: INK_SOFT },
    },
    grid: {
      left: 76,
      right: plot.right ?? 40,
      top: 76 + subtitleLines * 19,
      bottom: 64,
      containLabel: false,
    },
    xAxis: axis(plot.xName, { gap: 34, lines: false }),
    yAxis: axis(plot.yName, { gap: 52, lines: true }),
  } satisfies EChartsOption;
}

function axis(name: string, look: { gap: number; lines: boolean }) {
  return {
    type: "value" as const,
    name,
    nameLocation: "middle" as const,
    nameGap: look.gap,
    nameTextStyle: { fontSize: 15, color: INK },
    axisLabel: { fontSize: 14, color: INK },
    axisLine: { show: !look.lines, lineStyle: { color: INK_SOFT } },
    axisTick: { show: !look.lines, lineStyle: { color: INK_SOFT } },
    splitLine: { show: look.lines, lineStyle: { color: GRID_COLOR } },
  };
}
