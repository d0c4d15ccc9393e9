/** Every command on collections respects a token's role and prefix, also inside a script. */

import { expect, test } from "bun:test";
import { COLLECTION_COMMANDS, MANUAL } from "#server/redis/commands/table/catalog.ts";
import { dial, redisNodes } from "../nodes.ts";

const { nodes } = redisNodes();
const { tokens, authority, env } = nodes.credentials;
const KEY = /^(key|source|destination|dst|src)$/;
const READS = new RegExp(
  "^(h(get|mget|exists|strlen|len|keys|vals|getall|randfield|scan)|l(len|index|range|pos)|" +
    "geo(pos|hash|dist|search)|\\w+_ro|" +
    "hp?(ttl|expiretime)|" +
    "s(card|m?ismember|members|randmember|scan|union|inter|diff|intercard)|" +
    "x(len|(rev)?range|read|pending|info)|" +
    "z(card|m?score|(lex)?count|(rev)?(rank|range(by\\w+)?)|randmember|scan|union|inter|diff|" +
    "intercard))$",
);

/** The required arguments of a command according to its manual, with `key` for each key. */
function wordsOf(name: string): string[] {
  const manual = Object.values(MANUAL).join("").replaceAll("\n  ", " ");
  const typed = name.toUpperCase().replace("|", " ");
  let syntax = new RegExp(`^\\S+ ${typed} ([^:]*):`, "m").exec(manual)?.[1] ?? "";
  while (syntax.includes("[")) syntax = syntax.replace(/ ?\[[^[\]]*\]/g, "");
  const words = syntax
    .replace(/<([^|>]+) \|[^>]*>/g, "$1")
    .trim()
    .split(" ");
  return [
    ...name.split("|"),
    ...words.map((word) => (KEY.test(word) ? "key" : /^[a-z]/.test(word) ? "1" : word)),
  ];
}

test("a command needs the prefix for each of its keys, and the role to write", async () => {
  const { follower } = await nodes.pair(env);
  using wire = dial(follower, { ca: authority.cert });
  const allowed: string[] = [];
  async function expectRefused(words: readonly string[]): Promise<void> {
    const inScript = ["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...words];
    for (const reply of await wire.pipelined([words, inScript])) {
      if (!reply.startsWith("-NOPERM ")) allowed.push(`${words.join(" ")} → ${reply}`);
    }
  }
  const commands = Object.keys(COLLECTION_COMMANDS).map(wordsOf);
  await wire.ask(`AUTH ${tokens.app}`);
  for (const words of commands) {
    expect(words).toContain("key");
    for (const [foreign, word] of words.entries()) {
      const keyAt = (at: number) => (at === foreign ? "secret" : "app/own");
      if (word === "key")
        await expectRefused(words.map((one, at) => (one === "key" ? keyAt(at) : one)));
    }
  }
  await wire.ask(`AUTH ${tokens.read}`);
  for (const words of commands) if (!READS.test(words[0] ?? "")) await expectRefused(words);
  expect(allowed).toEqual([]);
});
