/** The JSON and human-readable formats of a log line. */
import { describe, expect, test } from "bun:test";
import { createLogger, type LoggerOptions } from "#base/logging/log-output.ts";

function linesOf(
  options: Partial<LoggerOptions>,
  log: (of: ReturnType<typeof createLogger>) => void,
) {
  const lines: string[] = [];
  const defaults = { nodeId: "n1", logLevel: "info", logFormat: "json" } as const;
  log(createLogger({ ...defaults, ...options }, (line) => lines.push(line)));
  return lines;
}

describe("a JSON log line", () => {
  test("has the level as number and name, the time in ms, the node, fields and event", () => {
    const [line = ""] = linesOf({}, (log) => log.warn("leader.lost", { leader: "a b" }));
    const { time, ...rest } = JSON.parse(line);
    expect(time).toBeNumber();
    expect(Object.entries(rest)).toEqual([
      ["level", 40],
      ["severity", "warn"],
      ["node", "n1"],
      ["leader", "a b"],
      ["msg", "leader.lost"],
    ]);
  });

  test.each([
    ["debug", ["debug", "info", "warn", "error"]],
    ["warn", ["warn", "error"]],
    ["silent", []],
  ])("is written at level %s and above", (logLevel, written) => {
    const lines = linesOf({ logLevel }, (log) => {
      for (const level of ["debug", "info", "warn", "error"] as const) log[level]("node.stopped");
    });
    expect(lines.map((line) => JSON.parse(line).severity)).toEqual(written);
  });
});

describe("a human-readable log line", () => {
  const isDetail = (field: string) => field === "PORT";
  const start = (log: ReturnType<typeof createLogger>) =>
    log.info("node.started", { ROLE: "leader", DATA_DIR: "none: in memory", PORT: "5000" });

  test("is one line without details", () => {
    const lines = linesOf({ logFormat: "pretty", isDetail }, start);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatch(
      /^\d\d:\d\d:\d\d\.\d{3} info {2}node\.started ROLE=leader DATA_DIR="none: in memory"$/,
    );
  });

  test("includes the details at debug level", () => {
    const [line] = linesOf({ logFormat: "pretty", logLevel: "debug", isDetail }, start);
    expect(line).toEndWith("PORT=5000");
  });

  test("quotes a string as JSON if it has control characters or looks like two fields", () => {
    const leader = "a\u001b[2J b=1";
    const [line] = linesOf({ logFormat: "pretty" }, (log) => {
      log.info("leader.lost", { leader, reason: "\u009bK", nobody: undefined });
    });
    expect(line).toEndWith(String.raw` leader="a\u001b[2J b=1" reason="\u{9b}K"`);
  });
});
