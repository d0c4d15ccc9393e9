/**
 * Tests deploy/redis.Dockerfile with the commands, health checks and volumes of real services. Only
 * `npm run test:compose` runs it, and it is skipped without Docker.
 */
import { afterEach, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Queue, Worker } from "bullmq";
import { freePort } from "../support/processes/free-port.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { composeOrSkip, inspect, MINUTES, run, untilHealthy } from "./docker.ts";

const KVNODE = "kvnode-redis-test";
/** The same image with Debian's Redis, whose one program acts by the name that it is called. */
const REDIS = "kvnode-redis-test-original";
const PASSWORD = "s3cret-of-the-test";

const program = await composeOrSkip();
const directory = temporaryDirectories();
const cleanUps: (() => Promise<unknown>)[] = [];
let services = 0;

beforeAll(async () => {
  await run("docker", "build", "--file", "deploy/redis.Dockerfile", "--tag", KVNODE, ".");
  const context = directory();
  const swap = "RUN ln -sf /usr/bin/redis-check-rdb /usr/local/bin/redis-server";
  writeFileSync(join(context, "Dockerfile"), `FROM ${KVNODE}\n${swap}\n`);
  await run("docker", "build", "--tag", REDIS, context);
}, 15 * MINUTES);

afterEach(async () => {
  for (const cleanUp of cleanUps.splice(0)) await cleanUp();
}, 2 * MINUTES);

type Definition = Readonly<Record<string, unknown>>;

/** A Compose project with one service, of which only the image changes. */
function serviceOf(
  definition: Definition,
  check: readonly string[] = ["CMD-SHELL", "redis-cli ping | grep PONG"],
) {
  const [file, port] = [join(directory(), "compose.json"), freePort()];
  const project = `${KVNODE}-${++services}`;
  const compose = (...args: string[]) => run(...program, "-f", file, "-p", project, ...args);
  const container = () => compose("ps", "-q", "redis");
  cleanUps.push(() => compose("down", "--volumes", "--timeout", "1"));
  /** `variants` has the name and the variables of each copy of the service. */
  async function up(image: string, variants: Record<string, object> = {}): Promise<string> {
    const healthcheck = { test: check, interval: "200ms", retries: 300 };
    const usual = { ports: [`127.0.0.1:${port}:6379`], volumes: ["data:/data"], healthcheck };
    const redis = { ...usual, ...definition, image };
    const stack = { services: { redis } as Record<string, object>, volumes: { data: {} } };
    for (const [name, environment] of Object.entries(variants)) {
      const own = name === "redis" ? {} : { ports: [], volumes: ["/data"] };
      stack.services[name] = { ...redis, ...own, environment };
    }
    writeFileSync(file, JSON.stringify(stack));
    await compose("up", "--detach");
    const id = await container();
    await untilHealthy([id]).catch(async (cause) => {
      throw new Error(await compose("logs"), { cause });
    });
    return id;
  }
  return { up, compose, port };
}

function inside(container: string, line: string): Promise<string> {
  return run("docker", "exec", container, "sh", "-c", line);
}

test.each<[string, Definition]>([
  ["with a snapshot", { command: ["redis-server", "--requirepass", PASSWORD] }],
  ["with append-only files", { command: `--appendonly yes --requirepass ${PASSWORD}` }],
  [
    "as a user, without capabilities and with a read-only root",
    {
      command: `redis-server --appendonly yes --requirepass ${PASSWORD}`,
      user: "1000:1000",
      cap_drop: ["ALL"],
      read_only: true,
      security_opt: ["no-new-privileges:true"],
    },
  ],
])(
  "BullMQ keeps its jobs through a switch and the way back, %s",
  async (_, definition) => {
    const check = ["CMD-SHELL", `redis-cli -a ${PASSWORD} ping | grep PONG`];
    const { up, compose, port } = serviceOf(definition, check);
    const connection = { host: "127.0.0.1", port, password: PASSWORD };
    const added: string[] = [];
    const done: string[] = [];

    /** Adds 30 jobs and a delayed one, and performs `count` of the oldest. */
    async function work(stage: string, count: number) {
      await using open = new AsyncDisposableStack();
      const queue = open.adopt(new Queue("mail", { connection }), (it) => it.close());
      const names = Array.from({ length: 30 }, (_, index) => `${stage} ${index}`);
      await queue.addBulk(names.map((name) => ({ name, data: { to: "Zoë" } })));
      await queue.add("reminder", {}, { delay: 60 * MINUTES });
      added.push(...names);
      const worker = open.adopt(new Worker("mail", null, { connection }), (it) => it.close());
      for (let left = count; left > 0; left--) {
        const job = await worker.getNextJob("token");
        expect(job?.data).toEqual({ to: "Zoë" });
        await job?.moveToCompleted("sent", "token", false);
        done.push(job?.name ?? "");
      }
      return await queue.getJobCounts("waiting", "delayed", "completed");
    }

    await up(REDIS);
    await work("at Redis", 10);
    const container = await up(KVNODE);
    expect(await inside(container, "redis-cli ping")).toStartWith("NOAUTH");
    expect(await work("at kvnode", 25)).toMatchObject({ waiting: 25, delayed: 2, completed: 35 });
    expect(await compose("logs")).not.toContain(PASSWORD);
    await up(REDIS);
    expect(await work("back", 25)).toMatchObject({ waiting: 30, delayed: 3, completed: 60 });
    await up(KVNODE);
    expect(await work("again", 60)).toMatchObject({ waiting: 0, delayed: 4, completed: 120 });
    expect(done).toEqual(added);
  },
  5 * MINUTES,
);

test(
  "a service grows into a group of three and returns to Redis, as the guide says",
  async () => {
    const environment = { REDISCLI_AUTH: PASSWORD };
    const { up, compose } = serviceOf({ command: `--requirepass ${PASSWORD}`, environment });
    const all = "redis:5000,redis2:5000,redis3:5000";
    const member = (name: string, KVNODE_MEMBERS = all) => ({
      ...environment,
      KVNODE_ADDRESS: `${name}:5000`,
      KVNODE_MEMBERS,
      KVNODE_FAILOVER_TIMEOUT: "2s",
      KVNODE_PEER_SECRET: "0123456789abcdef0123456789abcdef",
    });
    await inside(await up(REDIS), "redis-cli set greeting hello");
    await inside(await up(KVNODE), "redis-cli append greeting !");
    await up(KVNODE, { redis: member("redis", "redis:5000") });
    const copies = { redis2: member("redis2"), redis3: member("redis3") };
    await up(KVNODE, { redis: member("redis", "redis:5000"), ...copies });
    const exec = ["exec", "-T", "-e", `KVNODE_TOKEN=${PASSWORD}`];
    for (const name of Object.keys(copies)) {
      await untilHealthy([await compose("ps", "-q", name)]);
      await compose(...exec, "redis", "kvnode", "member", "add", `${name}:5000`);
    }
    await up(KVNODE, { redis: member("redis"), ...copies });
    await compose(...exec, "redis", "kvnode", "check", "--wait", "30s");
    await compose("kill", "redis");
    const cli = (...words: string[]) => compose(...exec, "redis3", "redis-cli", ...words);
    expect(await cli("append", "greeting", "?")).toBe("7");
    expect(await cli("sentinel", "get-master-addr-by-name", "mymaster")).toMatch(
      /^redis[23]\n6379$/,
    );

    // The way back, with the files from before the group still in the volume.
    const published = { ...member("redis"), KVNODE_REDIS_ADDRESS: "127.0.0.1:6380" };
    await up(KVNODE, { redis: published, ...copies });
    // A container can't reach the host's ports, so it must not warn about them.
    const status = await compose(...exec, "redis", "kvnode", "status", "--json");
    expect(status).not.toContain("no Redis port answers");
    await compose(...exec, "redis", "kvnode", "check", "--wait", "30s");
    await compose(...exec, "redis", "kvnode", "export", "/data/dump.rdb");
    await compose("stop");
    await compose("rm", "--force", "-v", ...Object.keys(copies));
    expect(await inside(await up(REDIS), "redis-cli get greeting")).toBe("hello!?");
  },
  5 * MINUTES,
);

const PONG = (cli: string) => ["CMD-SHELL", `[ "$$(${cli} ping)" = PONG ]`];
const WITH_PASSWORD = PONG(`redis-cli --no-auth-warning --pass ${PASSWORD}`);
const FROM_VARIABLE = { REDIS_PASSWORD: PASSWORD, REDISCLI_AUTH: PASSWORD };

function configuration(target: string, mode: number): string {
  const file = join(directory(), "redis.conf");
  writeFileSync(file, `requirepass "${PASSWORD}"\nmaxmemory 64mb\n`, { mode });
  return `${file}:${target}:ro`;
}

/** `user` is the ID that the server must run as. */
type Form = [name: string, Definition, check: string[], expected: { user: number; auth?: true }];

test.each<Form>([
  ["no command", {}, ["CMD", "redis-cli", "--raw", "incr", "ping"], { user: 999 }],
  ["Valkey's names", { command: "valkey-server --save 30 1" }, PONG("valkey-cli"), { user: 999 }],
  [
    "one argument for a flag and its value",
    { command: ["--save", "", `--requirepass ${PASSWORD}`] },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  [
    "a shell, and an application's variables",
    {
      command: ["sh", "-c", 'redis-server --requirepass "$$REDIS_PASSWORD"'],
      environment: { ...FROM_VARIABLE, PORT: "3000", REDIS_PORT: "16379", HOST: "shop.example" },
    },
    PONG("redis-cli"),
    { user: 0, auth: true },
  ],
  [
    "a script that calls the entry point",
    {
      command: [
        "sh",
        "-c",
        'echo "requirepass $$REDIS_PASSWORD" > /redis.conf; chmod 644 /redis.conf; ' +
          "exec /usr/local/bin/docker-entrypoint.sh /redis.conf",
      ],
      environment: FROM_VARIABLE,
    },
    PONG("redis-cli"),
    { user: 999, auth: true },
  ],
  [
    "a mounted file",
    {
      command: "/etc/redis.conf",
      volumes: ["data:/data", configuration("/etc/redis.conf", 0o644)],
    },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  [
    "Redis Stack's file, which is private and read-only",
    {
      command: "redis-server /redis-stack.conf",
      volumes: ["data:/data", configuration("/redis-stack.conf", 0o600)],
      read_only: true,
    },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  [
    "Bitnami's volume and the advised command",
    {
      command: `--dir /bitnami/redis/data --appendonly yes --requirepass ${PASSWORD}`,
      volumes: ["data:/bitnami/redis/data"],
      environment: FROM_VARIABLE,
    },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  [
    "REDIS_ARGS",
    { environment: { REDIS_ARGS: `--requirepass ${PASSWORD}` } },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  [
    "VALKEY_EXTRA_FLAGS",
    { environment: { VALKEY_EXTRA_FLAGS: `--requirepass ${PASSWORD}` } },
    WITH_PASSWORD,
    { user: 999, auth: true },
  ],
  ["the account by name", { user: "redis:redis" }, PONG("redis-cli -h localhost"), { user: 999 }],
  ["root without capabilities", { cap_drop: ["ALL"] }, PONG("redis-cli"), { user: 0 }],
])(
  "a service starts with %s",
  async (_, definition, check, { user, auth }) => {
    const { up, port } = serviceOf(definition, check);
    const container = await up(KVNODE);
    const processes = await run("docker", "top", container, "-eo", "pid,uid,comm");
    expect(processes).toMatch(new RegExp(`^\\d+\\s+${user}\\s+(redis|valkey)-server$`, "m"));
    // This connection comes from another host, which protected mode would refuse.
    const client = new Bun.RedisClient(`redis://127.0.0.1:${port}`, { autoReconnect: false });
    const reply = await client.get("key").catch(() => "refused");
    client.close();
    expect(reply).toBe(auth ? "refused" : null);
  },
  2 * MINUTES,
);

test(
  "a volume of another user is taken over, and a stop saves within it",
  async () => {
    const host = directory();
    const { up, compose } = serviceOf({ volumes: [`${host}:/data`] });
    const asRoot = (line: string) =>
      run("docker", "run", "--rm", "-v", `${host}:/data`, KVNODE, "sh", "-c", line);
    cleanUps.push(() => asRoot(`rm -rf /data/*; chown ${process.getuid?.()} /data`));
    await inside(await up(REDIS), "redis-cli set greeting hello");
    await compose("stop");
    await asRoot("touch other; chown -R 1234:1234 /data");
    const container = await up(KVNODE);
    expect(await inside(container, "redis-cli append greeting !")).toBe("6");
    await compose("stop");
    expect(await inspect(container, ".State.ExitCode")).toBe("0");
    expect(await asRoot("stat -c '%u %a' dump.rdb; grep -c hello! dump.rdb")).toBe("999 600\n1");
    expect(await asRoot("stat -c %u other")).toBe("1234");
  },
  2 * MINUTES,
);

test(
  "a volume that its user can't write to is explained",
  async () => {
    const flags = ["--rm", "--user", "1234", "--volume", `${directory()}:/data`];
    await expect(run("docker", "run", ...flags, KVNODE)).rejects.toThrow(
      /exited with 2: .*\/data/s,
    );
  },
  MINUTES,
);

const SERVER = `redis-server --appendonly yes --requirepass ${PASSWORD}`;

test.each<[string, Definition]>([
  ["sh -c", { command: ["sh", "-c", SERVER] }],
  ["another entry point", { entrypoint: ["/bin/sh", "-ec"], command: [`cd /data && ${SERVER}`] }],
  [
    "several lines, as a user at a terminal",
    {
      command: ["/bin/sh", "-c", `echo start\nif true; then\n  ${SERVER} 2>&1\nfi\n`],
      user: "1000",
      cap_drop: ["ALL"],
      read_only: true,
      tty: true,
    },
  ],
  ["a call of the entry point", { command: ["sh", "-c", `docker-entrypoint.sh ${SERVER}`] }],
  ["bash -c", { command: ["bash", "-c", `true && ${SERVER}`] }],
])(
  "a stop saves behind %s, and no command line has the password",
  async (_, definition) => {
    const service = { ...definition, environment: FROM_VARIABLE };
    const { up, compose } = serviceOf(service, PONG("redis-cli"));
    const container = await up(KVNODE);
    await inside(container, "redis-cli set greeting hello");
    expect(await run("docker", "top", container, "-eo", "pid,args")).not.toContain(PASSWORD);
    await compose("stop");
    expect(await inspect(container, ".State.ExitCode")).toBe("0");
    expect(await inside(await up(REDIS), "redis-cli get greeting")).toBe("hello");
  },
  2 * MINUTES,
);

test.each([
  { command: "redis-server", path: "/data/dump.rdb" },
  { command: "--appendonly yes", path: "/data/appendonlydir/." },
  { command: "--dir /store --dbfilename cache.db", path: "/store/cache.db" },
])(
  "docker cp restores $path in a stopped container",
  async ({ command, path }) => {
    const volumes = ["data:/data", "/store"];
    const { up, compose } = serviceOf({ command, volumes }, PONG("redis-cli"));
    const backup = join(directory(), "backup");
    const container = await up(KVNODE);
    await inside(container, "redis-cli set greeting hello");
    await compose("stop");
    await run("docker", "cp", `${container}:${path}`, backup);
    await inside(await up(KVNODE), "redis-cli set greeting mistake");
    await compose("stop");
    await run("docker", "cp", path.endsWith("/.") ? `${backup}/.` : backup, `${container}:${path}`);
    expect(await inside(await up(KVNODE), "redis-cli append greeting !")).toBe("6");
    expect(await inside(await up(REDIS), "redis-cli get greeting")).toBe("hello!");
  },
  2 * MINUTES,
);

test(
  "valkey-server writes Valkey's format, and REDIS_PASSWORD alone gets a warning",
  async () => {
    const service = { command: "valkey-server", environment: { REDIS_PASSWORD: PASSWORD } };
    const { up, compose } = serviceOf(service, PONG("valkey-cli"));
    const container = await up(KVNODE);
    await inside(container, "valkey-cli hsetex user ex 9999 fields 1 code 7; valkey-cli save");
    expect(await inside(container, "head -c 9 dump.rdb")).toBe("VALKEY080");
    expect(await compose("logs")).toContain("REDIS_PASSWORD has no effect");
  },
  MINUTES,
);

test.each([
  { volume: "/bitnami/redis/data", advice: "--dir /bitnami/redis/data" },
  { volume: configuration("/redis-stack.conf", 0o644), advice: "redis-server /redis-stack.conf" },
])(
  "a service of another image is told to use $advice",
  async ({ volume, advice }) => {
    const flags = ["--rm", "--volume", volume, "--entrypoint", "timeout"];
    await expect(run("docker", "run", ...flags, KVNODE, "30", "redis-server")).rejects.toThrow(
      new RegExp(`exited with 2: .*${advice}`),
    );
  },
  MINUTES,
);
