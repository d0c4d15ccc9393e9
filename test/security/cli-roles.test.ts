/** Checks the table of roles against the CLI's commands and against real nodes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { COMMAND_RULES } from "#tools/cli/access/roles.ts";
import { commandLine } from "../support/in-process/command-line.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/processes/credentials.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const directory = temporaryDirectories();
const cwd = directory();
const credentials = new Credentials(cwd);
const nodes = new Nodes(credentials);
const at = { leader: "", follower: "", worker: "", controller: "" };
const ROWS = Array.from({ length: 12 }, (_, n) => `{"key":"app/r${n + 10}","value":1.50}\n`).join(
  "",
);

function start(line: string, as: Holder | undefined, node = at.follower) {
  const token = as && { KVNODE_TOKEN: credentials.tokens[as] };
  const env = { KVNODE_URL: node, KVNODE_CA: "ca.pem", ...token };
  return startKvnode(line.split(" "), { cwd, env });
}

/** Gives each role its own write to undo. Resolves with the time of the archive's base. */
async function archiveWrites(): Promise<string> {
  const writer = start("backup --follow archive", "read");
  const since = () => /Following the changes since (\S+)\./.exec(writer.stderr())?.[1];
  await waitUntil(since, { what: "the archive's base" });
  for (const role of ["read", "write"]) await start(`put undo/${role} 1`, "write").finished;
  const isStored = async () =>
    (await start("history archive undo/write", "read").finished).code === 0;
  await waitUntil(isStored, { what: "the archive to have the writes" });
  await writer.stop();
  return `${since()}`;
}

let undoFrom = "";
beforeAll(async () => {
  const follower = nodes.start({ ...credentials.env, ROLE: "follower" });
  const leader = nodes.start({ ...credentials.env, FOLLOWERS: follower.url });
  const { controller, workers } = await nodes.cluster(directory());
  await nodes.ready(leader, follower);
  Object.assign(at, { leader: leader.url, follower: follower.url });
  Object.assign(at, { worker: workers[0].url, controller: controller.url });
  writeFileSync(join(cwd, "rows.jsonl"), ROWS);
  writeFileSync(join(cwd, "batch.json"), '{"do":[{"put":"app/b","value":1}]}');
  await start("backup empty.kvbackup", "read").finished;
  await start("put app/a 1 --idempotency-key first", "app").finished;
  undoFrom = await archiveWrites();
});
afterAll(() => nodes[Symbol.asyncDispose]());

test("every command has one row, which matches its help", () => {
  const { commands } = commandLine();
  const listed = COMMAND_RULES.flatMap((rule) => rule.commands);
  expect(listed.toSorted()).toEqual(commands.map((each) => each.name()).toSorted());
  for (const command of commands) {
    const needs = COMMAND_RULES.find((rule) => rule.commands.includes(command.name()))?.needs;
    const help: string[] = [];
    command.configureOutput({ writeOut: (text) => help.push(text) }).outputHelp();
    expect(help.join("")).toContain(needs === "nothing" ? "no token" : `the role ${needs}`);
  }
});

const ARGUMENTS: Readonly<Record<string, string>> = {
  get: "app/a",
  put: "app/p 1",
  delete: "app/p",
  add: "app/n 1",
  batch: "batch.json",
  settle: "app/a first",
  lock: "app/lock -- true",
  import: "rows.jsonl",
  prove: "--for 1s",
  backup: "all.kvbackup",
  restore: "empty.kvbackup",
  drain: "w1 --undo",
  check: "--wait 10m",
  quorum: "1",
};
const BELOW = { read: undefined, write: "read", admin: "write" } as const;

async function outcomeOf(name: string, as: Holder | undefined): Promise<string> {
  const node = { drain: at.controller, restore: at.worker, promote: at.leader }[name];
  const args = {
    ...ARGUMENTS,
    // Adding a member again changes nothing.
    member: `add ${at.follower}`,
    undo: `archive --from ${undoFrom} --to latest --prefix undo/${as} --apply`,
  }[name];
  const run = start(`${name} ${args ?? ""}`.trim(), as, node);
  if (name === "watch") {
    await waitUntil(() => run.stderr() !== "", { what: "the watch to begin" });
    if (run.stderr().startsWith("Watching")) run.kill("SIGKILL");
  }
  const { code, stderr } = await run.finished;
  return code === 0 || stderr.startsWith("Watching") ? "done" : `${code} ${stderr}`;
}

for (const { needs, withPrefix, commands } of COMMAND_RULES) {
  if (needs === "nothing") continue;
  test.each([...commands])(`%s needs ${needs}; with a prefix: ${withPrefix}`, async (name) => {
    const isPrefixed = withPrefix && needs === "write";
    const [enough, less, prefixed] = await Promise.all([
      outcomeOf(name, isPrefixed ? "app" : needs),
      outcomeOf(name, BELOW[needs]),
      isPrefixed ? undefined : outcomeOf(name, "appAdmin"),
    ]);
    expect(enough).toBe("done");
    expect(less).toMatch(
      needs === "read" ? /^1 .*requires a token: set KVNODE_TOKEN/ : /^1 .*the role/,
    );
    expect(prefixed ?? enough).toMatch(withPrefix ? /^done$/ : /^1 .*limited to keys/);
  });
}

test("a token with a prefix imports, exports and locks in a partitioned cluster", async () => {
  const run = (line: string, node = at.worker) => start(line, "app", node).finished;
  expect(await run("import rows.jsonl")).toMatchObject({ code: 0 });
  expect(await run("export")).toMatchObject({ code: 0, stdout: ROWS });
  expect(await run("lock app/lock -- true")).toMatchObject({ code: 0 });
  expect((await run("get app/a", at.controller)).stderr).toContain("is a controller");
});

test("a token with a prefix finds the leader through an alias of a follower", async () => {
  const follower = nodes.start({ ...credentials.access, ROLE: "follower" });
  await nodes.ready(nodes.start({ ...credentials.access, FOLLOWERS: follower.url }), follower);
  const url = follower.url.replace("127.0.0.1", "localhost");
  expect(await start("put app/a 1", "app", url).finished).toMatchObject({ code: 0 });
});

test("a watch and a lock end when their token is revoked", async () => {
  const watch = start("watch app/held --state", "app");
  const lock = start("lock app/held --ttl 4s -- sleep 60", "app");
  await watch.untilPrinted("app/held");
  credentials.admit(HOLDER_NAMES.filter((name) => name !== "app"));
  expect(await watch.finished).toMatchObject({ code: 1, stderr: expect.stringMatching(/revoked/) });
  expect((await lock.finished).stderr).toContain("no longer accept KVNODE_TOKEN");
});
