/** Where backup and export write, and how commands exit when their output fails. */
import { afterAll, describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { runShell } from "../support/processes/shell.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { startStallingNode } from "../support/stand-ins/stalling-node.ts";

const newDirectory = temporaryDirectories();
const stalling = startStallingNode();

const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
// Store more than fits in a pipe buffer.
for (let index = 0; index < 8; index++) {
  await call("PUT", `${group.leader.url}/kv/k${index}`, { value: "x".repeat(60_000) });
}
afterAll(() => Promise.all([group.stop(), stalling.stop()]));

async function run(script: string) {
  const cwd = newDirectory();
  const finished = await runShell(script, { cwd, env: { KVNODE_URL: group.leader.url } });
  const read = (name: string) => fs.readFileSync(join(cwd, name), "utf8");
  return { ...finished, cwd, read, files: fs.readdirSync(cwd).sort() };
}

const BACKUP = /^\{"kvnode":"backup".*"sha256":"\w+"\}\n$/s;

describe("a backup is written through", () => {
  test.each([
    ["a named pipe", "mkfifo p; cat p >got & kvnode backup p; wait; test -p p"],
    ["a link", "echo old >got; ln -s got l; kvnode backup l; test -L l"],
    ["a dangling link", "mkdir d; ln -s ../got d/l; kvnode backup d/l; test -L d/l"],
    ["a process substitution", "kvnode backup >(cat >got); wait $!"],
    ["/dev/stdout, without the summary", "kvnode backup /dev/stdout --json | cat >got"],
    ["a reader slower than --timeout", "kvnode backup - --timeout 1s | (sleep 1.5; cat >got)"],
  ])("%s", async (_, script) => {
    const { code, stderr, read } = await run(script);
    expect({ code, stderr }).toEqual({ code: 0, stderr: "Saved 8 entries.\n" });
    expect(read("got")).toMatch(BACKUP);
  });
});

test("an export to a descriptor that the shell opened with >> is appended", async () => {
  const { read } = await run(`echo first >log
    kvnode export /dev/stdout --prefix k1 >>log
    kvnode export /dev/fd/3 --prefix k2 --format jsonl 3>>log`);
  expect(read("log")).toMatch(/^first\n\{"key":"k1".*\n\{"key":"k2".*\n$/);
});

test("a file keeps its mode and owner, regardless of the umask and the name's length", async () => {
  const name = "n".repeat(255);
  const owner = process.getuid?.() === 0 ? "12:34" : "$(id -u):$(id -g)";
  const { code, stdout, files } = await run(`touch ${name}; chmod 640 ${name}
    chown ${owner} ${name}; ls -ln ${name} | awk '{ print $1, $3, $4 }'; umask 077
    kvnode backup ${name}; ls -ln ${name} | awk '{ print $1, $3, $4 }'`);
  const [before, after] = stdout.split("\n");
  expect({ code, after, files }).toEqual({ code: 0, after: before, files: [name] });
});

test("a new backup or export is private, also if the shell has created its file", async () => {
  const { stdout } =
    await run(`umask 022; kvnode backup a; kvnode export b.jsonl; kvnode backup - >c
    ls -l a b.jsonl c | cut -c 1-10`);
  expect(stdout).toBe("-rw-------\n".repeat(3));
});

test("a backup that replaces a file takes away the rights of others", async () => {
  const { stdout } = await run("echo old >a; chmod 664 a; kvnode backup a; ls -l a | cut -c 1-10");
  expect(stdout).toBe("-rw-rw----\n");
});

describe("exits with 1 and a one-sentence error for", () => {
  const full = fs.existsSync("/dev/full") ? ["backup -", "export", "get k1", "status"] : [];
  test.each([
    ...["backup -", "export", "list --all --json"].map((command) => [
      `kvnode ${command} | head -c 1`,
      "the reader closed the pipe",
    ]),
    ...full.map((command) => [`kvnode ${command} >/dev/full`, "the disk is full"]),
    ["kvnode backup >(head -c 1)", "the reader closed the pipe"],
    ["kvnode backup missing/file", "the directory does not exist"],
    ["kvnode backup .", "it is a directory"],
    ["ln -s loop loop; kvnode backup loop", "form a loop"],
  ])("%s", async (script, reason) => {
    const { code, stderr } = await run(script);
    expect(stderr).toMatch(new RegExp(`^kvnode: Can't write to .*${reason}.*\\.\n$`));
    expect(code).toBe(1);
  });

  test("a file that can't grow, which keeps its old content", async () => {
    const { code, stderr, read, files } = await run("echo old >f; ulimit -f 8; kvnode backup f");
    expect(stderr).toMatch(/^kvnode: Can't write to f: the file size limit.*\n$/);
    expect([code, read("f"), files]).toEqual([1, "old\n", ["f"]]);
  });
});

test("a closed pipe neither fails a table nor hides a failure", async () => {
  // A pipe whose reader has already exited.
  const closed = "exec 3> >(true); wait $!;";
  expect((await run(`${closed} kvnode list >&3`)).code).toBe(0);
  expect((await run(`${closed} kvnode watch --state >&3`)).code).toBe(0);
  expect((await run(`${closed} kvnode backup missing/file 2>&3`)).code).toBe(1);
});

test.each(["backup f.zst", "export f.csv"])("%s times out on a stalled node", async (command) => {
  const script = `kvnode ${command} --timeout 500ms --node ${stalling.url}`;
  const { code, stderr, files } = await run(script);
  expect(stderr).toMatch(/^kvnode: .* sent nothing for 500ms .*--timeout\.\n$/);
  expect([code, files]).toEqual([3, []]);
});

test("each run has its own private temporary file, which a signal removes", async () => {
  const cwd = newDirectory();
  fs.writeFileSync(join(cwd, "f"), "old", { mode: 0o600 });
  const runs = (["SIGINT", "SIGTERM"] as const).map((signal) => {
    const args = ["backup", "f", "--timeout", "1m", "--node", stalling.url];
    return { signal, process: startKvnode(args, { cwd }) };
  });
  await waitUntil(() => fs.readdirSync(cwd).length === 3, { what: "two temporary files" });
  const modes = fs.readdirSync(cwd).map((name) => fs.statSync(join(cwd, name)).mode & 0o777);
  expect(modes).toEqual([0o600, 0o600, 0o600]);
  for (const { signal, process } of runs) process.kill(signal);
  const ends = await Promise.all(runs.map(({ process }) => process.finished));
  expect(ends.map(({ code }) => code)).toEqual([130, 143]);
  expect([fs.readdirSync(cwd), fs.readFileSync(join(cwd, "f"), "utf8")]).toEqual([["f"], "old"]);
});
