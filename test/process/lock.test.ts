/** `kvnode lock` as users and scripts run it, with real commands and real nodes. */
import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type KvnodeProcess, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { longCommand, startAlone } from "../support/processes/long-command.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const command = longCommand("lock", { followers: 2 });
const lock = command.start.bind(command);

/** Runs until the file `go` exists, and fails if another instance is running. */
const WORK =
  "mkdir busy || exit 99; echo $1 >> log; until [ -e go ]; do sleep 0.02; done; rmdir busy";

const working = (name: string) => ["--", "sh", "-c", WORK, "sh", name];

function linesOf(file: string): string[] {
  return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
}

describe("kvnode lock", () => {
  /** Returns the version of the lock's key, or undefined if the key does not exist. */
  async function holding(name: string): Promise<string | undefined> {
    const answer = await fetch(`${command.group.leader.url}/kv/${name}`);
    const { version, value } = (await answer.json()) as { version?: string; value?: string };
    return value === undefined ? undefined : version;
  }

  test("exits with the command's exit code and releases the lock", async () => {
    const script = 'echo "$KVNODE_LOCK_TOKEN" "$1"; exit 7';
    const { code, stdout, stderr } = await lock(["code", "--", "sh", "-c", script, "sh", "--ttl"])
      .finished;
    expect({ code, stderr }).toEqual({ code: 7, stderr: "" });
    expect(stdout).toMatch(/^\d+\.\d+ --ttl\n$/);
    expect(await holding("code")).toBeUndefined();
  });

  test("passes proxy variables to the command without using them itself", async () => {
    const HTTP_PROXY = `http://127.0.0.1:${freePort()}`;
    const args = ["lock", "proxy", "--", "sh", "-c", "echo $HTTP_PROXY"];
    const { code, stdout } = await runKvnode(args, { env: { ...command.env, HTTP_PROXY } });
    expect({ code, stdout }).toEqual({ code: 0, stdout: `${HTTP_PROXY}\n` });
  });

  test("runs one command at a time, even when some connect to a follower", async () => {
    const cwd = newDirectory();
    const names = ["a", "b", "c", "d"];
    const { leader, followers } = command.group;
    const started = names.map((name, index) => {
      const { url } = index % 2 === 0 ? leader : followers[0]!;
      return lock(["job", "--node", url, ...working(name)], cwd);
    });
    const isWaiting = ({ stderr }: KvnodeProcess) => stderr().includes("Waiting for the lock job");
    await waitUntil(() => started.filter(isWaiting).length === names.length - 1);
    // The others wait as soon as the lock is taken, which is before its holder's command begins.
    await waitUntil(() => linesOf(join(cwd, "log"))[0], { what: "the command to run" });
    expect(linesOf(join(cwd, "log"))).toHaveLength(1);
    writeFileSync(join(cwd, "go"), "");
    const ends = await Promise.all(started.map(({ finished }) => finished));
    expect(ends.map(({ code }) => code)).toEqual([0, 0, 0, 0]);
    expect(linesOf(join(cwd, "log")).sort()).toEqual(names);
  });

  test("passes the lock on with a higher token when its holder is killed", async () => {
    const cwd = newDirectory();
    const killed = lock(["killed", "--ttl", "2s", ...working("a")], cwd);
    const first = await waitUntil(() => holding("killed"), { what: "the lock to be taken" });
    await waitUntil(() => existsSync(join(cwd, "log")), { what: "the command to run" });
    killed.kill("SIGKILL");
    const { code, stdout } = await lock(["killed", "--", "sh", "-c", "echo $KVNODE_LOCK_TOKEN"])
      .finished;
    expect(code).toBe(0);
    const compare = new Intl.Collator("en", { numeric: true }).compare;
    expect(compare(stdout.trim(), first)).toBe(1);
  });

  test("renews the lock for as long as the command runs", async () => {
    const cwd = newDirectory();
    const holder = lock(["renewed", "--ttl", "2s", ...working("a")], cwd);
    const first = await waitUntil(() => holding("renewed"), { what: "the lock to be taken" });
    const other = await lock(["renewed", "--wait", "3s", "--", "true"]).finished;
    expectExit(other, 1, "The lock renewed is held by ");
    expect(await holding("renewed")).toBe(first);
    writeFileSync(join(cwd, "go"), "");
    expect(await holder.finished).toMatchObject({ code: 0, stderr: "" });
  });

  test("terminates the command and all its children when the lock is lost", async () => {
    const cwd = newDirectory();
    const script = "sh -c \"trap 'touch told; exit' TERM; touch ready; sleep 60 & wait\" & wait";
    const holder = lock(["lost", "--ttl", "4s", "--", "sh", "-c", script], cwd);
    await waitUntil(() => existsSync(join(cwd, "ready")), { what: "the command to run" });
    expect(await runKvnode(["delete", "lost"], command)).toMatchObject({ code: 0 });
    const { code, stderr } = await holder.finished;
    expect(code).toBe(4);
    const reason = "its key was deleted or has expired";
    expect(stderr).toBe(`kvnode: The lock lost was lost (${reason}); terminating the command.
`);
    await waitUntil(() => existsSync(join(cwd, "told")), { what: "the inner command to exit" });
  });

  test("reports a lock that was lost just before the command exited", async () => {
    const cwd = newDirectory();
    const holder = lock(["late", "--ttl", "1h", ...working("a")], cwd);
    await waitUntil(() => existsSync(join(cwd, "log")), { what: "the command to run" });
    expect(await runKvnode(["delete", "late"], command)).toMatchObject({ code: 0 });
    writeFileSync(join(cwd, "go"), "");
    expectExit(await holder.finished, 4, "The lock late was lost before the command exited");
  });

  test("forwards signals to the command and waits for it to exit", async () => {
    const cwd = newDirectory();
    const script = "trap 'exit 5' INT; touch ready; while :; do sleep 0.02; done";
    const holder = lock(["signal", "--", "sh", "-c", script], cwd);
    await waitUntil(() => existsSync(join(cwd, "ready")), { what: "the command to run" });
    const waiting = lock(["signal", "--", "touch", "never"], cwd);
    await waiting.untilPrinted("Waiting");
    expect(await waiting.stop("SIGINT")).toMatchObject({ code: 130 });
    expect(await holder.stop("SIGINT")).toMatchObject({ code: 5, stderr: "" });
    expect(await holding("signal")).toBeUndefined();
    expect(existsSync(join(cwd, "never"))).toBe(false);
  });

  test("does not wait with --no-wait", async () => {
    const cwd = newDirectory();
    const holder = lock(["taken", ...working("a")], cwd);
    await waitUntil(() => existsSync(join(cwd, "log")), { what: "the command to run" });
    const { code, stdout, stderr } = await lock(["taken", "--no-wait", "--", "echo", "x"]).finished;
    expect({ code, stdout }).toEqual({ code: 1, stdout: "" });
    expect(stderr).toMatch(/^kvnode: The lock taken is held by .+ \(process \d+\)\.\n$/);
    writeFileSync(join(cwd, "go"), "");
    expect(await holder.finished).toMatchObject({ code: 0 });
  });

  test.each([
    [["a"], "missing required argument 'command'"],
    [["", "--", "true"], "The key is empty."],
    [["a", "ls", "-l"], "put -- before the command"],
    [["a", "--ttl", "10ms", "--", "true"], "Expected a duration from 1s"],
    [["a", "--wait", "soon", "--", "true"], "Expected a duration"],
  ])("refuses %j with one sentence and exit code 2", async (args, expectedMessage) => {
    const { code, stdout, stderr } = await lock(args).finished;
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr).toMatch(/^kvnode: [^\n]+\n$/);
    expect(stderr).toContain(expectedMessage);
    expect(await holding("a")).toBeUndefined();
  });

  test.each([
    ["no-such-command", "There is no command no-such-command."],
    ["./plain", "./plain can't be started: it is not an executable file"],
    ["./broken", "the interpreter in its #! line"],
  ])("fails for %s with exit code 2, and leaves the lock free", async (file, expectedMessage) => {
    const cwd = newDirectory();
    writeFileSync(join(cwd, "plain"), "true\n");
    writeFileSync(join(cwd, "broken"), "#!/no/such/interpreter\n", { mode: 0o755 });
    const finished = await lock(["broken", "--", file], cwd).finished;
    expectExit(finished, 2, /^kvnode: [^\n]+\n$/, expectedMessage);
    expect(await holding("broken")).toBeUndefined();
  });

  test("accepts a TTL and a wait time beyond the range of timers", async () => {
    const args = ["years", "--ttl", "87600h", "--wait", "87600h", "--", "sleep", "0.1"];
    expect(await lock(args).finished).toMatchObject({ code: 0, stderr: "" });
  });
});

test("kvnode lock terminates the command if the lock cannot be renewed in time", async () => {
  const node = await startAlone();
  const cwd = newDirectory();
  const env = { KVNODE_URL: node.url };
  const holder = startKvnode(["lock", "a", "--ttl", "2s", ...working("a")], {
    env,
    cwd,
  });
  await waitUntil(() => existsSync(join(cwd, "log")), { what: "the command to run" });
  node.kill("SIGKILL");
  expectExit(await holder.finished, 4, "The lock a was lost (it could not be renewed in time)");
});

test("kvnode lock keeps its lock when the leader that granted it fails", async () => {
  await using group = await startGroup({ followers: 2, env: { WRITE_QUORUM: "1" } });
  const { leader, followers } = group;
  const cwd = newDirectory();
  const args = ["lock", "a", "--ttl", "1h", "--node", leader.url, ...working("a")];
  const holder = startKvnode(args, { cwd });
  await waitUntil(() => existsSync(join(cwd, "log")), { what: "the command to run" });
  await leader.stop("SIGKILL");
  const node = ["--node", followers[0]!.url];
  expect(await runKvnode(["promote", ...node])).toMatchObject({ code: 0 });
  expect(await runKvnode(["get", "a", ...node])).toMatchObject({ code: 0 });
  writeFileSync(join(cwd, "go"), "");
  expect(await holder.finished).toMatchObject({ code: 0, stderr: "" });
  expect(await runKvnode(["get", "a", ...node])).toMatchObject({ code: 1 });
});
