/**
 * The shell and the entry point of the Redis image, without Docker. They start Debian's Redis,
 * which is much quicker to start than a node. test/compose/redis-image.ts has the whole image.
 */
import { describe, expect, onTestFinished, test } from "bun:test";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { AS_PID_1, CAN_BE_PID_1, childOf } from "../../process/stop/process-one.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../../support/processes/kvnode-process.ts";
import { has, succeeds } from "../../support/runner/needs.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { OK, Wire } from "../wire.ts";

const SHELL = join(import.meta.dir, "../../../deploy/redis-shell.sh");
const ENTRY_POINT = join(dirname(SHELL), "redis-entrypoint.sh");
const OWN_MEMORY = ["sh", "-c", 'mount -t tmpfs none /dev/shm && exec "$@"', "sh"];
const STRANGER = 4242;
const CAN_RUN = CAN_BE_PID_1 && has("redis-server", succeeds("id", "redis"));
const directory = temporaryDirectories();

/** Starts the command as process 1. */
function start(command: readonly string[], cwd: string, variables = {}) {
  const port = freePort();
  const env = { REDIS_ARGS: `--bind 127.0.0.1 --port ${port}`, ...variables };
  const started = startKvnode(command, { command: [...AS_PID_1, ...OWN_MEMORY], cwd, env });
  onTestFinished(async () => {
    // After a change of its user, the child would outlive `unshare`.
    attempt(() => process.kill(Number.parseInt(childOf(started), 10), "SIGKILL"));
    await started.stop("SIGKILL");
  });
  const connects = () => Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } });
  return {
    ...started,
    async expectOk(...lines: string[]) {
      (await started.until(connects)).end();
      using wire = new Wire(port);
      await started.until(async () => !(await wire.ask("PING")).startsWith("-LOADING"));
      expect(await wire.oneByOne(lines)).toEqual(lines.map(() => OK));
    },
    stop() {
      process.kill(Number.parseInt(childOf(started), 10), "SIGTERM");
      return waitUntil(started.ended, { what: "the exit" });
    },
  };
}

/** A directory whose files and folders only another user can read. */
function privateTree(files: Readonly<Record<string, string>>): string {
  const root = directory();
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(root, name)), { recursive: true, mode: 0o700 });
    fs.writeFileSync(join(root, name), text.replaceAll("HERE", root), { mode: 0o600 });
  }
  expect(succeeds("chown", "-R", `${STRANGER}`, root)).toBe(true);
  return root;
}

function strangersFiles(root: string): string[] {
  const names = fs.readdirSync(root, { recursive: true, encoding: "utf8" });
  return names.filter((name) => fs.lstatSync(join(root, name)).uid === STRANGER).sort();
}

function commandLinesBelow(pid: number): string[] {
  const children = childOf({ pid }).split(" ").filter(Boolean).map(Number);
  return children.flatMap((child) => [
    fs.readFileSync(`/proc/${child}/cmdline`, "utf8"),
    ...commandLinesBelow(child),
  ]);
}

describe.if(CAN_RUN && has("tini"))("the shell", () => {
  const SERVER = "redis-server $REDIS_ARGS --requirepass plum";

  test.each<[string, string[]]>([
    ["alone", [SHELL, "-c", SERVER]],
    ["after another command", [SHELL, "-ec", `find . -exec true ';' && ${SERVER}`]],
    ["among lines", [SHELL, "-e", "-c", `exec 2>&1\n${SERVER}\n\n# not exec it\n`]],
    ["in a branch", [SHELL, "-c", `if true; then ${SERVER}; else redis-server; fi`]],
    ["before an alternative", [SHELL, "-c", `true && ${SERVER} || redis-server --version`]],
    ["in a pipeline", [SHELL, "-c", `echo save 60 1 | ${SERVER} - 2>&1 | cat`]],
    ["with arguments", [SHELL, "-c", SERVER.replace("plum", '"$1"'), "--", "plum"]],
    ["after exec", [SHELL, "-c", `exec ${SERVER}`]],
    ["in a file", [SHELL, "start.sh"]],
    ["in a file that a command runs", [SHELL, "-c", "./start.sh"]],
    ["under an init process", ["tini", "--", SHELL, "-c", SERVER]],
  ])("a stop reaches a server behind the shell, %s", async (_, command) => {
    const cwd = directory();
    fs.writeFileSync(join(cwd, "start.sh"), `#!${SHELL}\n${SERVER}\n`, { mode: 0o755 });
    const container = start(command, cwd);
    await container.expectOk("AUTH plum", "SET order precious");
    const lines = commandLinesBelow(container.pid).slice(command[0] === SHELL ? 0 : 1);
    expect(lines.join()).not.toContain("plum");
    await container.stop();
    expect(fs.readFileSync(join(cwd, "dump.rdb"), "latin1")).toContain("precious");
  });

  test.each([
    [["-c", `printf '<%s>' "$0" "$@"; cat; exit 7`, "name", "it's\n\n", "", "$HOME *"]],
    [["-c", 'echo "a\\nb" {c,d} $# $script $name; env | grep KVNODE']],
    [["-o", "errexit", "-fc", "--", "echo /*; false; echo unreachable"]],
    [["-s", "argument"]],
    [["missing.sh"]],
  ])("%j has the same result as in dash", async (args) => {
    const launch = { stdin: "echo $1", env: { script: "one", name: "two" } };
    const expected = await runKvnode(args, { ...launch, command: ["/bin/dash"] });
    expect(await runKvnode(args, { ...launch, command: [...AS_PID_1, SHELL] })).toEqual(expected);
  });
});

describe.if(CAN_RUN)("the entry point", () => {
  test("it keeps Valkey's name", async () => {
    const programs = directory();
    fs.chmodSync(programs, 0o755);
    fs.symlinkSync(Bun.which("redis-server") ?? "", join(programs, "valkey-server"));
    const PATH = `${programs}:${process.env.PATH}`;
    const container = start([ENTRY_POINT, "/usr/bin/valkey-server"], directory(), { PATH });
    await container.expectOk("SAVE");
    expect(commandLinesBelow(container.pid).join()).toStartWith("valkey-server");
  });

  const NAMES = ["--dbfilename", "my db", "--appenddirname log", "--logfile", "../redis.log"];
  const CUSTOM = ["a/b/my db", "a/b/log/old", "a/b/kvnode.lock", "a/redis.log"];
  const USUAL = ["dump.rdb", "appendonlydir/old", "kvnode-data/kvnode.db", "temp-kvnode-1"];

  test.each([
    { source: "default", args: [], own: USUAL },
    { source: "options", args: ["--dir", "a/b", ...NAMES], own: CUSTOM },
    { source: "a file", args: ["redis.conf"], own: CUSTOM },
  ])("it takes over only the server's files, named by $source", async ({ args, own }) => {
    const volume = privateTree({
      ...Object.fromEntries([...own, "other.rdb", "postgres/table"].map((name) => [name, ""])),
      "redis.conf": 'DIR a\r\n dir b\ndbfilename "my db"\nappenddirname log\nlogfile ../redis.log',
    });
    fs.symlinkSync("postgres/table", join(volume, "kvnode-link"));
    await start([ENTRY_POINT, ...args, "--appendonly", "yes"], volume).expectOk("SAVE");
    const others = ["other.rdb", "postgres", "postgres/table", "redis.conf"];
    expect(strangersFiles(volume)).toEqual(others);
  });

  test.if(has("openssl"))("the server reads private files, which keep their owner", async () => {
    const etc = privateTree({
      "redis.conf": "# The users\ninclude HERE/more/*.conf\n",
      "more/a b.conf": "aclfile HERE/users.acl\ntls-cert-file HERE/cert\ntls-auth-clients no",
      "users.acl": "user default on >plum ~* +@all\n",
      cert: "",
      key: "",
    });
    const request = "req -x509 -nodes -newkey ed25519 -subj /CN=test -keyout key -out cert";
    await runKvnode(request.split(" "), { command: ["openssl"], cwd: etc });
    const before = strangersFiles(etc);
    const tls = ["--tls-port", `${freePort()}`, "--tls-key-file", `${etc}/key`];
    const container = start([ENTRY_POINT, `${etc}/redis.conf`, ...tls], directory());
    await container.expectOk("AUTH plum");
    expect(strangersFiles(etc)).toEqual(before);
    const memory = `/proc/${childOf(container)}/root/dev/shm`;
    const modes = fs.readdirSync(memory).map((name) => fs.statSync(join(memory, name)).mode);
    expect(modes).toEqual([fs.constants.S_IFDIR | 0o700]);
  });

  test.each(["include ETC/secret", "aclfile ETC/secret", "aclfile link", "dir ETC"])(
    "a file in the volume gains nothing outside it with %s",
    async (line) => {
      const etc = privateTree({ secret: "" });
      const volume = privateTree({ "redis.conf": line.replace("ETC", etc) });
      fs.symlinkSync(join(etc, "secret"), join(volume, "link"));
      const { ended } = start([ENTRY_POINT, "redis.conf"], volume);
      const { stdout, stderr } = await waitUntil(ended, { what: "the refusal" });
      expect(stdout + stderr).toContain("Permission denied");
      expect(fs.statSync(etc).uid).toBe(STRANGER);
    },
  );
});
