/** Formats the nodes' log lines for the terminal: shortened, and prefixed with the node's name. */

import { showField } from "#base/logging/log-output.ts";
import { colors, printable } from "../../cli/io/output.ts";
import { parseObject } from "../../client/exchange.ts";

const LEVELS: Readonly<Record<number, string>> = {
  20: "debug",
  30: "info",
  40: "warn",
  50: "error",
};

/** Which lines are shown. A line that is not JSON, such as a crash message, is always shown. */
export type Shown = "everything" | "warnings" | "errors";

const SHOWN = { warnings: new Set(["warn", "error"]), errors: new Set(["error"]) };

/** Fields that are redundant or shown elsewhere in the line. */
const LEFT_OUT = new Set(["level", "severity", "time", "pid", "node", "event", "msg"]);

/** Formats one line, or returns undefined if it is filtered out. */
export function showLogLine(node: string, line: string, shown: Shown): string | undefined {
  if (line.trim() === "") return undefined;
  const name = colors.dim(`${node} |`);
  const record = parseObject(line);
  if (record === undefined) return `${name} ${printable(line)}`;
  const level = levelOf(record.level);
  if (shown !== "everything" && !SHOWN[shown].has(level)) return undefined;
  const fields = Object.entries(record)
    .filter(([field]) => !LEFT_OUT.has(field))
    .map(([field, value]) => `${field}=${showField(value)}`);
  const what = String(record.event ?? record.msg ?? "");
  // Sanitize only the node's text, so that our own color codes survive.
  return `${name} ${paint(level)} ${printable([what, ...fields].join(" "))}`;
}

/** The controller events worth showing. Individual partition moves would be too noisy. */
const NOTABLE_EVENTS = /^cluster\.(worker_\w+|drain\w*|undrain\w*|takeover|lost|found)$/;

/** These are hidden because the controller decides and reports leadership changes itself. */
const PLANNED = new Set(["leader.lost", "leader.deposed"]);

/** Like showLogLine, but also shows the controller's decisions. */
export function showPartitionedLine(node: string, line: string, shown: Shown): string | undefined {
  if (shown === "everything") return showLogLine(node, line, shown);
  const record = parseObject(line);
  const event = String(record?.event ?? record?.msg ?? "");
  if (PLANNED.has(event)) return undefined;
  if (shown === "errors" || !NOTABLE_EVENTS.test(event)) return showLogLine(node, line, shown);
  return `${colors.dim(`${node} |`)} ${printable(String(record?.message ?? event))}`;
}

function levelOf(level: unknown): string {
  return typeof level === "number"
    ? (LEVELS[level] ?? "error")
    : printable(String(level ?? "info"));
}

function paint(level: string): string {
  if (level === "warn") return colors.yellow(level);
  return SHOWN.errors.has(level) ? colors.red(level) : level;
}
