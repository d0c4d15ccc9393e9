/** The results as files. Each says that its time is simulated, since it may end up in a report. */
import { render } from "preact";
import type { Experiment } from "../../course/experiment.ts";
import { csvOf } from "../../course/experiment-csv.ts";
import { Curve, HEIGHT } from "./curve.tsx";

const WIDTH = 720;
const MARGIN = 20;
const SCALE = 2;

export function downloadCsv(experiment: Experiment, guesses: readonly number[]): void {
  save("csv", `data:text/csv,${encodeURIComponent(csvOf(experiment, guesses))}`);
}

export async function downloadPng(experiment: Experiment, guesses: readonly number[]) {
  const holder = document.createElement("div");
  render(<Curve experiment={experiment} guesses={guesses} width={WIDTH} />, holder);
  const svg = new XMLSerializer()
    .serializeToString(holder.firstChild as Node)
    .replace(/var\((.+?)\)/g, (_, name) => colorOf(name));
  const image = new Image();
  image.src = `data:image/svg+xml,${encodeURIComponent(svg)}`;
  await image.decode();
  const size = { width: (WIDTH + 2 * MARGIN) * SCALE, height: (HEIGHT + 2 * MARGIN) * SCALE };
  const canvas = Object.assign(document.createElement("canvas"), size);
  const context = canvas.getContext("2d") as CanvasRenderingContext2D;
  context.fillStyle = colorOf("--card");
  context.fillRect(0, 0, size.width, size.height);
  context.scale(SCALE, SCALE);
  context.drawImage(image, MARGIN, MARGIN);
  save("png", canvas.toDataURL());
}

/**
 * Resolves a CSS variable to a color, because an exported image can read neither the page's
 * variables nor its color scheme.
 */
function colorOf(variable: string): string {
  const probe = document.body.appendChild(document.createElement("span"));
  probe.style.color = `var(${variable})`;
  const { color } = getComputedStyle(probe);
  probe.remove();
  return color;
}

function save(extension: string, href: string): void {
  const download = `simulated-latency.${extension}`;
  Object.assign(document.createElement("a"), { href, download }).click();
}
