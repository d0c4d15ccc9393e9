/** The commands and calls on a prefix, with tokens, at a follower that forwards to its leader. */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { EXIT } from "#base/process/exit-code.ts";
import { Credentials, type Holder } from "../support/processes/credentials.ts";
import { type GroupNode, KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const KEYS = ["app/a", "app/b/1", "app/b/2", "other/1"];

const credentials = new Credentials(temporaryDirectories()());
const nodes = new Nodes(credentials);
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  [leader, follower] = await nodes.group(credentials.access);
});
afterAll(() => nodes[Symbol.asyncDispose]());

const ask = async (call: string, as: Holder) => (await nodes.ask(follower, call, { as })).body;
const keysAt = async (node: GroupNode) =>
  (await nodes.ask(node, "GET /usage", { as: "read" })).body.keys;
const envOf = (as: Holder) => ({ KVNODE_URL: follower.url, KVNODE_TOKEN: credentials.tokens[as] });
const run = (line: string) => runKvnode(line.split(" "), { env: envOf("write") });

beforeEach(async () => {
  const body = { do: KEYS.map((key) => ({ put: key, value: 1 })) };
  await nodes.ask(follower, "POST /batch", { as: "write", body });
  await nodes.replicated(leader, follower);
});

test("a token with a prefix sees, counts and deletes only its own keys", async () => {
  expect(await ask("GET /kv?delimiter=/", "app")).toMatchObject({ items: [], prefixes: ["app/"] });
  expect(await ask("GET /kv?delimiter=/&after=app/", "app")).toMatchObject({ prefixes: [] });
  expect((await ask("GET /kv?match=*&type=string", "app")).items).toHaveLength(3);
  expect((await ask("GET /kv?match=other/*", "app")).error).toBe("forbidden");
  expect(await ask("GET /usage", "app")).toMatchObject({
    keys: 3,
    prefixes: [{ prefix: "app/", keys: 3, bytes: 22 }],
  });
  for (const call of ["GET /usage?prefix=other/", "DELETE /kv?prefix=other/"]) {
    expect((await ask(call, "app")).error).toBe("forbidden");
  }
  expect(await ask("DELETE /kv?all=true", "app")).toEqual({ deleted: 3 });
  expect(await keysAt(leader)).toBe(1);
});

test("list and usage print the common prefixes", async () => {
  const [listed, usage] = await Promise.all([
    run("list --prefix app/ --delimiter / --keys-only"),
    run("usage --prefix app/"),
  ]);
  expect(listed).toMatchObject({ stdout: "app/a\napp/b/\n", stderr: "1 key, 1 prefix\n" });
  expect(usage.stdout.split("\n")).toEqual([
    "PREFIX        KEYS  SIZE   SHARE",
    "app/b/           2  16 B  72.7 %",
    "(other keys)     1   6 B  27.3 %",
    "",
  ]);
});

test("delete --prefix needs --yes without a terminal, and is audited", async () => {
  const mistakes = ["--prefix app/", "--prefix= --yes", "app/a --dry-run", "app/a --all --yes"];
  for (const ended of await Promise.all(mistakes.map((rest) => run(`delete ${rest}`)))) {
    expect(ended).toMatchObject({ code: EXIT.usage, stdout: "" });
  }
  expect((await run("delete --prefix app/b --dry-run --yes")).stdout).toBe(
    'Would delete 2 keys with the prefix "app/b" (16 B).\n',
  );
  expect(await keysAt(leader)).toBe(KEYS.length);
  expect((await run("delete --prefix app/b --yes --json")).stdout).toBe('{"deleted":2}\n');
  await follower.untilPrinted('"asked":{"prefix":"app/b"}');
  expect(logged(follower, "audit").at(-1)).toMatchObject({ who: "write", outcome: "done" });
});

test.each([
  ["", EXIT.no, 4],
  ["y", EXIT.ok, 1],
])("at a terminal, delete --prefix asks, and acts on the answer %p", async (typed, code, left) => {
  let screen = "";
  const command = Bun.spawn([...KVNODE_COMMAND, "delete", "--prefix", "app/"], {
    env: envOf("write"),
    terminal: {
      data(_, bytes) {
        screen += Buffer.from(bytes).toString();
      },
    },
  });
  try {
    await waitUntil(() => screen.includes("[y/N]"), { what: "the question" });
    expect(screen).toContain('Delete 3 keys with the prefix "app/"');
    command.terminal?.write(`${typed}\n`);
    expect([await command.exited, await keysAt(leader)]).toEqual([code, left]);
  } finally {
    command.kill();
    command.terminal?.close();
  }
});
