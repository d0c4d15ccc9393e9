import { expect, test } from "bun:test";
import { type Argument, parseSyntax } from "#server/redis/commands/table/syntax.ts";
import { COMMANDS } from "#server/redis/commands/table/table.ts";
import type { Client, NodeCommand } from "#server/redis/session/client.ts";

test("each syntax requires as many arguments as its command", () => {
  const required = (all: readonly Argument[]): number =>
    all.reduce((sum, { optional, type, token, arguments: parts = [] }) => {
      if (optional) return sum;
      if (type === "block" || type === "oneof") {
        return sum + required(type === "block" ? parts : parts.slice(0, 1));
      }
      return sum + (token === undefined || type === "pure-token" ? 1 : 2);
    }, 0);
  for (const [name, { arity, syntax }] of Object.entries(COMMANDS)) {
    const own = required(parseSyntax(syntax));
    expect([name, name.split("|").length + own]).toEqual([name, Math.abs(arity)]);
  }
});

test("choices, tokens and repetitions are parsed", () => {
  const key = { name: "key", type: "key" };
  expect(parseSyntax("[NX | EX seconds] [key [key ...]] key value [key value ...]")).toEqual([
    {
      name: "nx_seconds",
      type: "oneof",
      optional: true,
      arguments: [
        { name: "nx", type: "pure-token", token: "NX" },
        { name: "seconds", type: "integer", token: "EX" },
      ],
    },
    { ...key, optional: true, multiple: true },
    {
      name: "key_value",
      type: "block",
      multiple: true,
      arguments: [key, { name: "value", type: "string" }],
    },
  ]);
});

test("RESP3 has maps and sets where RESP2 has arrays", () => {
  const { run } = COMMANDS["command|docs"] as NodeCommand;
  const [two, three] = ([2, 3] as const).map((protocol) => {
    const reply = run(["COMMAND", "DOCS", "slowlog"], { protocol, server: {} } as Client);
    return String(reply).replace(/(\$\d+)?\r\n/g, " ");
  });
  expect(two).toMatch(/^\*2 +slowlog \*8 .* subcommands \*8 +slowlog\|get \*8 .* flags \*1 \+opt/);
  expect(three).toMatch(/^%1 +slowlog %4 .* subcommands %4 +slowlog\|get %4 .* flags ~1 \+opt/);
});
