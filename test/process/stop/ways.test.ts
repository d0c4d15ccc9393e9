/** Every way to run a node stops cleanly in every phase, as process 1 if the test may do that. */
import { expect, onTestFinished, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { shellWord } from "#base/text/words.ts";
import { dial, redisNodes } from "../../redis/nodes.ts";
import { times, Wire } from "../../redis/wire.ts";
import { untilReady } from "../../support/http/until-answer.ts";
import { asRedisServer } from "../../support/processes/as-redis-server.ts";
import { freePort, freePorts, HOST } from "../../support/processes/free-port.ts";
import {
  AS_REDIS_SERVER,
  KVNODE_COMMAND,
  type Launch,
  startKvnode,
} from "../../support/processes/kvnode-process.ts";
import { type Env, logged, memberSettings } from "../../support/processes/nodes.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { AS_PID_1, CAN_BE_PID_1, childOf } from "./process-one.ts";

type Way = (env: Env) => Launch & { readonly args: readonly string[] };

const ROOT = join(import.meta.dir, "../../..");
const LAUNCHER = [Bun.which("node") ?? process.execPath, join(ROOT, "scripts/launch.mjs")];
const SIGNALS = ["SIGTERM", "SIGINT"] as const;

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const WAYS = {
  // This is also the entry point of the default image.
  kvnode: (env) => ({ args: [], env }),
  "kvnode redis-server": asRedisServer,
  "the npm launcher": (env) => ({ command: LAUNCHER, args: [], env }),
  "the Redis image"(settings) {
    const { args, env } = asRedisServer(settings);
    const programs = directory();
    const script = `#!/bin/sh\nexec ${KVNODE_COMMAND.map(shellWord).join(" ")} redis-server "$@"`;
    writeFileSync(join(programs, "redis-server"), script, { mode: 0o755 });
    return {
      command: ["sh", join(ROOT, "deploy/redis-entrypoint.sh")],
      args,
      env: { ...env, PATH: `${programs}:${process.env.PATH}`, SKIP_DROP_PRIVS: "1" },
    };
  },
} satisfies Record<string, Way>;

function start(way: Way, env: Env) {
  const place = { HOST, PORT: `${freePort()}`, REDIS_PORT: `${freePort()}`, DATA_DIR: directory() };
  const { args, command = KVNODE_COMMAND, ...launch } = way({ ...place, ...env });
  const prefix = CAN_BE_PID_1 ? AS_PID_1 : [];
  const started = startKvnode(args, { ...launch, command: [...prefix, ...command] });
  onTestFinished(() => started.stop("SIGKILL"));
  return {
    untilPrinted: started.untilPrinted,
    async expectCleanStop(signal: NodeJS.Signals) {
      const pid = CAN_BE_PID_1 ? Number.parseInt(childOf(started), 10) : started.pid;
      process.kill(pid, signal);
      const { code, stdout, stderr } = await waitUntil(started.ended, { what: "the exit" });
      expect(code, stdout + stderr).toBe(0);
      return stdout + stderr;
    },
  };
}

/** The settings of three members. They elect no leader during a test, except by a handover. */
function members() {
  const settings = memberSettings(3).map((place): Env => ({ ...place, FAILOVER_TIMEOUT: "600s" }));
  return settings as [Env, Env, Env];
}

/** The long tier gives each case both signals. Otherwise they take turns. */
function withSignals<T extends object>(cases: readonly T[]) {
  return cases.flatMap((each, at) => {
    const signals = SIGNALS.filter((_, turn) => LONG_SUITE || turn === at % SIGNALS.length);
    return signals.map((signal) => ({ ...each, signal }));
  });
}

const EACH_WAY = Object.entries(WAYS).map(([name, way]) => ({ name, way }));
const absent = () => `${HOST}:${freePort()}`;

const PHASES = [
  { phase: "during its warm-up", event: "node.warming", env: () => ({ WARM_UP: "60s" }) },
  { phase: "right after its warm-up", event: "node.warmed", env: () => ({ WARM_UP: "1ms" }) },
  { phase: "as a single node", event: "node.started", env: () => ({}) },
  { phase: "as a founder without its group", event: "node.started", env: () => members()[0] },
  { phase: "as a member without its group", event: "node.started", env: () => members()[1] },
];
const ROLES = [
  { phase: "as a worker without a controller", env: () => ({ CONTROLLER: absent() }) },
  { phase: "as a controller", env: () => ({ ROLE: "controller", WORKERS: absent() }) },
];
const STARTS = [
  ...byTier({ all: EACH_WAY.slice(0, 2), long: EACH_WAY }).flatMap((way) =>
    PHASES.map((phase) => ({ ...way, ...phase })),
  ),
  ...ROLES.map((role) => ({ name: "kvnode", way: WAYS.kvnode, event: "node.started", ...role })),
];

test.each(withSignals(STARTS))(
  "$signal stops $name $phase",
  async ({ way, env, event, signal }) => {
    const node = start(way, env());
    await node.untilPrinted(event);
    await node.expectCleanStop(signal);
  },
);

test.each(withSignals(EACH_WAY))(
  "a leader under $name hands over on $signal",
  async ({ way, signal }) => {
    const [first, ...others] = members();
    const leader = start(way, first);
    const followers = others.map((env) => nodes.start({ ...env, DATA_DIR: directory() }));
    await nodes.ready(...followers);
    expect(await leader.expectCleanStop(signal)).toContain("leader.handed_over");
    using wire = dial(await nodes.leaderAmong(followers));
    expect(await wire.ask("SET a 1")).toBe("+OK\r\n");
  },
);

test.each(withSignals(EACH_WAY.slice(0, 2)))(
  "$signal stops a member under $name as soon as it opens its port to load its data",
  async ({ way, signal }) => {
    const [port = 0, redisPort = 0] = freePorts(2);
    const ports = { PORT: `${port}`, REDIS_PORT: `${redisPort}` };
    const env = { ...ports, MEMBERS: `${HOST}:${port}`, DATA_DIR: directory() };
    const first = start(way, env);
    await untilReady(`http://${HOST}:${port}`);
    using wire = new Wire(redisPort);
    expect(await wire.ask(["MSET", ...times(10_000, String)])).toBe("+OK\r\n");
    await first.expectCleanStop(signal);
    const again = start(way, env);
    const connects = () => Bun.connect({ hostname: HOST, port, socket: { data() {} } });
    (await waitUntil(connects, { what: "the port to open", intervalMs: 2 })).end();
    expect(await again.expectCleanStop(signal)).toContain("node.stopped");
  },
);

const CLUSTERS = [
  { flags: "--followers 1", count: 2 },
  { flags: "--auto-failover --followers 2", count: 3 },
  { flags: "--partitioned --workers 3 --partitions 6", count: 4 },
];

function cluster(flags: string, env: Env = {}) {
  const place = ["--port", `${freePorts(6)[0]}`, "--data-dir", directory()];
  return { args: ["cluster", "--verbose", ...place, ...flags.split(" ")], env };
}

test.each(withSignals(CLUSTERS))(
  "$signal stops all nodes of kvnode cluster $flags",
  async ({ flags, count, signal }) => {
    const running = start(() => cluster(flags), {});
    await running.untilPrinted("Ctrl-C");
    expect((await running.expectCleanStop(signal)).match(/node\.stopped/g)).toHaveLength(count);
  },
);

test("SIGTERM stops kvnode cluster during its warm-up", async () => {
  const running = start(() => cluster("--followers 0", { WARM_UP: "60s" }), {});
  await running.untilPrinted("node.warming");
  expect(await running.expectCleanStop("SIGTERM")).toContain("node.warmed");
});

test("a second signal does not cut a stop short", async () => {
  const { leader, follower } = await nodes.pair();
  follower.kill("SIGSTOP");
  // The stop waits for this write.
  const written = nodes.ask(leader, "PUT /kv/a", { body: { value: 1 } });
  await leader.until(async () => (await nodes.ask(leader, "GET /status")).body.keys === 1);
  leader.kill("SIGTERM");
  await leader.untilPrinted("node.stopping");
  expect((await leader.stop()).code).toBe(0);
  expect((await written).body).toMatchObject({ outcome: "indeterminate" });
});

test.each(["the launcher", "its process group"])(
  "at a terminal, SIGINT to %s stops kvnode cluster cleanly",
  async (target) => {
    let output = "";
    const launcher = Bun.spawn([...LAUNCHER, ...cluster("--followers 0").args], {
      env: { PATH: process.env.PATH },
      terminal: { data: (_, bytes) => (output += Buffer.from(bytes)) },
    });
    onTestFinished(() => launcher.kill("SIGKILL"));
    await using terminal = launcher.terminal;
    await waitUntil(() => output.includes("Ctrl-C"), { what: "the cluster" });
    if (target === "the launcher") launcher.kill("SIGINT");
    else terminal?.write("\x03");
    await waitUntil(() => output.includes("all nodes are stopped"), { what: "the stop" });
    expect(output).toContain("node.stopped");
    expect(await launcher.exited).toBe(0);
  },
);

test("a member refuses SHUTDOWN, and names the signal that stops it", async () => {
  const PORT = `${freePort()}`;
  const member = nodes.start({ ...AS_REDIS_SERVER, PORT, MEMBERS: `${HOST}:${PORT}` });
  await nodes.ready(member);
  using wire = dial(member);
  expect(await wire.ask("SHUTDOWN")).toMatch(/^-ERR .*SIGTERM/);
  await member.stop();
  expect(logged(member, "node.stopping")).toMatchObject([{ signal: "SIGTERM" }]);
});
