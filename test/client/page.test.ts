/**
 * Runs the examples in docs/http/client.md unchanged, as separate processes, against a real group
 * and with the client installed as a package.
 */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { connect } from "#tools/client/connect.ts";
import { buildClient, CLIENT_MANIFEST } from "../../scripts/client.ts";
import { startLosingProxy } from "../support/faults/losing-proxy.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { endProcesses, startKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const ROOT = resolve(import.meta.dir, "../..");
const PAGE = readFileSync(join(ROOT, "docs/http/client.md"), "utf8");

const newDirectory = temporaryDirectories();

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
afterEach(endProcesses);
afterAll(() => group.stop());

/** Returns the first code block under a heading. */
function exampleOf(headline: string): string {
  const [, section = ""] = PAGE.split(`\n## ${headline}\n`);
  return /^```js\n([\s\S]*?)^```/m.exec(section)?.[1] ?? "";
}

/**
 * Creates a folder in which `import "kvnode"` resolves to the sources, as after an install from
 * git.
 */
async function installSources(): Promise<string> {
  const folder = newDirectory();
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(ROOT, join(folder, "node_modules/kvnode"));
  return folder;
}

let built: Promise<string> | undefined;

/** Creates a folder in which it resolves to the output of `npm pack`. */
function installBuilt(): Promise<string> {
  built ??= build();
  return built;
}

async function build(): Promise<string> {
  const folder = newDirectory();
  const packed = join(folder, "node_modules/kvnode");
  await buildClient(packed);
  const manifest = { name: "kvnode", version: "0.0.0", type: "module", ...CLIENT_MANIFEST };
  writeFileSync(join(packed, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(folder, "package.json"), '{"dependencies":{"kvnode":"0.0.0"}}');
  return folder;
}

/** The installed runtimes, each with its command and its way to install the client. */
const RUNTIMES = [
  { name: "Bun, from the sources", command: [process.execPath], install: installSources },
  { name: "Node, built", command: ["node"], install: installBuilt },
  {
    name: "Deno, built",
    command: ["deno", "run", "--allow-all", "--node-modules-dir=manual"],
    install: installBuilt,
  },
]
  .filter(({ command: [program = ""] }) => has(program))
  // Building the client runs tsc, which is slow.
  .filter(({ install }) => FULL_SUITE || install !== installBuilt);

describe.each(RUNTIMES)("on $name", ({ command, install }) => {
  let folder: string;
  beforeAll(async () => {
    folder = await install();
  });

  /** Runs the example with its addresses replaced by those of the group. */
  function start(headline: string, nodes = group.followers.map(({ url }) => url)) {
    const code = exampleOf(headline).replace(/http:\/\/127\.0\.0\.1:500(\d)/g, (_, index) => {
      return nodes[Number(index)] as string;
    });
    const file = join(folder, `${headline.replaceAll(" ", "-")}.mjs`);
    writeFileSync(file, code);
    return startKvnode([file], { command, cwd: folder });
  }

  test("a feature flag change is seen immediately", async () => {
    const kv = connect(group.leader.url);
    await kv.delete("flag/dark-mode");
    const process = start("A feature flag");
    const says = (text: string) => waitUntil(() => process.stdout().endsWith(text), { what: text });
    await says("dark mode: false\n");
    await kv.put("flag/dark-mode", true);
    await says("dark mode: true\n");
    await kv.delete("flag/dark-mode");
    await says("dark mode: false\n");
  });

  test("a lock admits one process at a time", async () => {
    const kv = connect(group.leader.url);
    await kv.delete("stock");
    const all = Array.from({ length: 4 }, () => start("A lock").finished);
    expect((await Promise.all(all)).map(({ code }) => code)).toEqual([0, 0, 0, 0]);
    expect((await kv.get("stock"))?.value).toBe(4);
  });

  test("a new leader is elected after the old one is killed", async () => {
    const both = [start("A leader election"), start("A leader election")];
    const leads = (process: (typeof both)[0]) => process.stdout().includes(" leads\n");
    const leader = await waitUntil(() => both.find(leads), { what: "a leader" });
    const other = both.find((process) => process !== leader)!;
    expect(leads(other)).toBe(false);
    expect((await connect(group.leader.url).get("leader"))?.value).toBe(leader.pid);
    leader.kill("SIGKILL");
    await waitUntil(() => leads(other), { what: "its successor" });
    expect((await connect(group.leader.url).get("leader"))?.value).toBe(other.pid);
    other.kill("SIGKILL");
    await connect(group.leader.url).delete("leader");
  });

  test("a session can be read back", async () => {
    expect(await start("A session").finished).toMatchObject({ code: 0, stdout: "hello Ada\n" });
  });

  test("a counter is incremented once even if a response is lost", async () => {
    await connect(group.leader.url).delete("visitors");
    const proxy = await startLosingProxy(group.leader.url, (_, before) =>
      before === 0 ? "lose-answer" : undefined,
    );
    expect(await start("A counter", [proxy.url]).finished).toMatchObject({
      code: 0,
      stdout: "visitor 1\n",
    });
    expect(proxy.asked).toHaveLength(2);
    await proxy.stop();
    expect(await start("A counter").finished).toMatchObject({ code: 0, stdout: "visitor 2\n" });
  });
});

/** A program with valid calls, and with calls that the types must reject. */
const TYPED = `import { connect, KvnodeError, type WatchEvent } from "kvnode";
const kv = connect(["a", "b"], { timeout: "2s" });
export const sum: number = (await kv.add("a")).value;
export const text: string | undefined = (await kv.get<string>("a"))?.value;
export const watch: AsyncGenerator<WatchEvent<number>> = kv.watch<number>({ after: "now" });
export const isAway = (error: KvnodeError) => error.code === "unreachable";
await kv.put("a", 1, { ttl: "30" }); // wrong: a duration has a unit
export const isOdd = (error: KvnodeError) => error.code === "odd"; // wrong: there is no such code
`;

test.if(FULL_SUITE)("the built client's types catch mistakes in a strict program", async () => {
  const folder = await installBuilt();
  writeFileSync(join(folder, "program.mts"), TYPED);
  const strict = ["--strict", "--noEmit", "--target", "es2022", "--lib", "es2022,dom"];
  const { stdout } = Bun.spawnSync(
    [
      ...[process.execPath, join(ROOT, "node_modules/@typescript/native/bin/tsc")],
      ...[...strict, "--module", "nodenext", "program.mts"],
    ],
    { cwd: folder },
  );
  const errors = [...stdout.toString().matchAll(/^(\S+)\((\d+),\d+\): error/gm)];
  const wrong = TYPED.split("\n").flatMap((line, at) => (line.includes("wrong") ? [at + 1] : []));
  expect(errors.map(([, file, line]) => [file, Number(line)])).toEqual(
    wrong.map((line) => ["program.mts", line]),
  );
});

test.if(FULL_SUITE).each([
  ["commonjs", ["plain.ts"]],
  ["node16", ["required.cts", "imported.mts"]],
  ["preserve", ["bundled.ts"]],
])("a TypeScript project with module %s finds the types", async (module, files) => {
  const folder = await installBuilt();
  const program = `import { type Client, connect } from "kvnode";
    export const kv: Client = connect("a", { timeout: "30s" });`;
  for (const file of files) writeFileSync(join(folder, file), program);
  const flags = `--strict --noEmit --skipDefaultLibCheck --target es2020 --module ${module}`;
  const compiler = join(ROOT, "node_modules/@typescript/native/bin/tsc");
  const child = Bun.spawn([process.execPath, compiler, ...flags.split(" "), ...files], {
    cwd: folder,
  });
  expect([await child.stdout.text(), await child.exited]).toEqual(["", 0]);
});

describe.if(FULL_SUITE && has("node"))("a CommonJS program on Node", () => {
  async function outputOf(code: string): Promise<string> {
    const program = `const { connect, KvnodeError } = require("kvnode");
      const url = "${group.leader.url}";
      (async () => { ${code} })();`;
    const folder = await installBuilt();
    writeFileSync(join(folder, "program.cjs"), program);
    const child = Bun.spawn(["node", "program.cjs"], { cwd: folder, stderr: "pipe" });
    return (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
  }

  test("requires the client, and recognizes the errors of an imported one", async () => {
    const output = await outputOf(`const imported = await import("kvnode");
      await connect(url).put("required", "yes");
      const error = await imported.connect(url).add("required").catch((error) => error);
      console.log(require.resolve("kvnode").endsWith(".cjs"), error instanceof KvnodeError,
        new Error() instanceof KvnodeError, (await connect(url).get("required")).value);`);
    expect(output).toBe("true true false yes\n");
  });

  test("accepts a timeout beyond the longest timer delay", async () => {
    const output = await outputOf(`for (const timeout of ["1200h", "999999h"]) {
      console.log((await connect(url, { timeout }).add(timeout)).value);
    }`);
    expect(output).toBe("1\n1\n");
  });
});
