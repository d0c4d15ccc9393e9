import { expect, test } from "bun:test";
import { DOCUMENTED, docsOf } from "#server/redis/commands/table/command.ts";
import { type Argument, parseSyntax } from "#server/redis/commands/table/syntax.ts";
import { COMMANDS } from "#server/redis/commands/table/table.ts";

test("every command has a line in the manual", () => {
  const names = Object.keys(COMMANDS).flatMap((name) => [name, name.replace(/\|.*/, "")]);
  expect(names.filter((name) => !DOCUMENTED.has(name))).toEqual([]);
});

test("each syntax requires as many arguments as its command", () => {
  const required = (all: readonly Argument[]): number =>
    all.reduce((sum, { optional, type, token, arguments: parts = [] }) => {
      if (optional) return sum;
      if (type === "block" || type === "oneof") {
        return sum + required(type === "block" ? parts : parts.slice(0, 1));
      }
      return sum + (token === undefined || type === "pure-token" ? 1 : 2);
    }, 0);
  for (const [name, { arity }] of Object.entries(COMMANDS)) {
    const own = required(parseSyntax(DOCUMENTED.get(name)?.syntax ?? ""));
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

test("RESP3 has maps and sets where RESP2 has arrays, and only supported subcommands", () => {
  const [two, three] = ([2, 3] as const).map((protocol) =>
    String(docsOf(["slowlog"], ["slowlog|get"], protocol).slowlog).replace(/(\$\d+)?\r\n/g, " "),
  );
  expect(two).toMatch(/^\*8 .* subcommands \*2 +slowlog\|get \*8 .* flags \*1 \+optional $/);
  expect(three).toMatch(/^%4 .* subcommands %1 +slowlog\|get %4 .* flags ~1 \+optional $/);
});
