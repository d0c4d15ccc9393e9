/** Renders plots as SVG and PNG files, without a browser or a display. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { Resvg } from "@resvg/resvg-js";
import { type EChartsOption, init } from "echarts";
import { FONT_NAME } from "./style.ts";

export interface Plot {
  /** The file name without an extension. */
  readonly name: string;
  readonly option: EChartsOption;
  readonly width: number;
  readonly height: number;
}

/** PNG pixels per plot pixel, for high-density screens. */
const PNG_SCALE = 2;

const FONT_FILES = ["400Regular/Arimo_400Regular.ttf", "700Bold/Arimo_700Bold.ttf"].map((file) =>
  Bun.fileURLToPath(import.meta.resolve(`@expo-google-fonts/arimo/${file}`)),
);

export function toSvg(plot: Plot): string {
  const chart = init(null, null, {
    renderer: "svg",
    ssr: true,
    width: plot.width,
    height: plot.height,
  });
  try {
    chart.setOption(plot.option);
    return chart.renderToSVGString();
  } finally {
    chart.dispose();
  }
}

export function toPng(svg: string, width: number): Uint8Array {
  const image = new Resvg(svg, {
    fitTo: { mode: "width", value: width * PNG_SCALE },
    font: { fontFiles: FONT_FILES, loadSystemFonts: false, defaultFontFamily: FONT_NAME },
  });
  return image.render().asPng();
}

/** Writes NAME.svg and NAME.png, and creates the directory if necessary. */
export async function writePlot(directory: string, plot: Plot): Promise<void> {
  await mkdir(directory, { recursive: true });
  const svg = toSvg(plot);
  await Bun.write(join(directory, `${plot.name}.svg`), svg);
  await Bun.write(join(directory, `${plot.name}.png`), toPng(svg, plot.width));
}
