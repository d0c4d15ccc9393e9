/** Project conventions that neither the linter nor the dependency checker can enforce. */
import { describe, expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { LATE_OPTIMIZATION, RUNTIME_ENVIRONMENT } from "#tools/lab/cluster/runtime-environment.ts";
import { filesIn, linesWhere, read, withoutComments } from "./sources.ts";

const COLUMNS = 100;

/** Impure constructs that the linter misses, because they are not plain globals. */
const IMPURE = /\bMath\s*\.\s*random\b|\bimport\.meta\b|\bimport\s*\(|\brequire\s*\(/;

/** The runtime's timers, which have no owner. */
const UNOWNED_TIMER =
  /\b(set(Timeout|Interval|Immediate)|Bun\.sleep|AbortSignal\.timeout|waitAsync|node:timers)\b/;

/** Where a node's code may use them. */
const UNOWNED_TIMERS_IN = [
  // The clock below all owners.
  "src/base/scheduling/system-clock.ts",
  // It runs in a browser.
  "src/server/console/",
  // It runs in a thread that is terminated with its node.
  "src/server/serving/progress/thread.ts",
  // The interpreter has no clock, and only waits once for the end of the turn.
  "src/server/redis/lua/lua.ts",
  // A replay also runs without a node. It awaits each turn, and stops at its signal.
  "src/server/redis-aof/read.ts",
];

/** Where the clock of the process may be used. Other code gets that of its node or group. */
const PROCESS_CLOCK_IN = [
  "src/base/net/",
  "src/core/storage/etcd/",
  ...["http", "security", "serving", "transport"].map((folder) => `src/server/${folder}/`),
];

/** Code that reads an error's message, which may be reworded at any time. */
const READS_MESSAGE =
  /\.message\??\.(startsWith|endsWith|includes|match)\(|\.(test|exec)\([\w.]+\.message\)/;

/** Code that edits one. It may only drop a Redis error's code, or mend the final period. */
const EDITS_MESSAGE = /\.message( \+?= |\.split\(|\.replace(All)?\((?!\/(\^ERR |\\\.\??\$\/)))/;

/** Where code may do either. */
const READS_MESSAGE_IN = [
  // The errors are etcd's.
  "src/core/storage/etcd/",
  // The first word of a Redis error is its code.
  "src/server/redis/dispatch/dispatch.ts",
  "src/tools/cli/top/redis-source.ts",
  // The errors are those of the runtime, of the parser of options, and of a real Redis.
  "src/base/encoding/json-text.ts",
  "src/tools/cli/program.ts",
  "src/tools/cli/import/redis/",
  "src/tools/cli/import/follow/",
];

/** Any wall clock but that of a view, which only the leader has. */
const OWN_WALL_CLOCK = /\b(Date|Temporal|timeOrigin)\b|\btimeOfDayMs\s*(\?\.)?\(/;

/** The files that read it once, only to show it. */
const OWN_WALL_CLOCK_IN = [
  "src/server/http/admin/status.ts",
  "src/server/http/controller/status.ts",
  "src/server/http/kv/backup-text.ts",
  "src/server/http/metrics/process.ts",
  // TIME.
  "src/server/redis/commands/server/info.ts",
  "src/server/redis/commands/server/slowlog.ts",
  "src/server/redis/session/monitor.ts",
];

function nodeFilesOutside(places: readonly string[]): string[] {
  return ["base", "core", "server"]
    .flatMap((folder) => filesIn(`src/${folder}`))
    .filter((file) => !places.some((place) => file.startsWith(place)));
}

describe("project conventions", () => {
  test("entries, contracts and replication use neither Math.random nor dynamic imports", () => {
    const files = ["entries", "contracts", "links", "replication", "watching"].flatMap((dir) =>
      filesIn(`src/core/${dir}`),
    );
    expect(files.length).toBeGreaterThan(50);
    expect(linesWhere(files, (line) => IMPURE.test(line), false)).toEqual([]);
  });

  test("every timer of a node has an owner", () => {
    const files = nodeFilesOutside(UNOWNED_TIMERS_IN);
    expect(files.length).toBeGreaterThan(500);
    expect(linesWhere(files, (line) => UNOWNED_TIMER.test(line), false)).toEqual([]);
    const importsIt = (line: string) => line.includes('/system-clock.ts"');
    expect(linesWhere(nodeFilesOutside(PROCESS_CLOCK_IN), importsIt)).toEqual([]);
  });

  test("no code at a client's node judges a time by its own wall clock", () => {
    const folders = ["server/redis", "server/http", "server/contracts", "core/routing"];
    const all = folders.flatMap((folder) => filesIn(`src/${folder}`));
    const files = all.filter((file) => !file.endsWith("/bug-effects.ts"));
    const reads = (line: string) => OWN_WALL_CLOCK.test(line);
    const places = linesWhere(files, reads, false).map((line) => line.split(":")[0]);
    expect(places.toSorted()).toEqual(OWN_WALL_CLOCK_IN);
  });

  test("an error is recognized by its code or another field, never by its message", () => {
    const files = filesIn("src").filter((it) => !READS_MESSAGE_IN.some((at) => it.startsWith(at)));
    expect(linesWhere(files, (line) => EDITS_MESSAGE.test(line), false)).toEqual([]);
    expect(linesWhere(files, (line) => READS_MESSAGE.test(line), false)).toEqual([]);
  });

  test("one module syncs files, because each system has its own rules for that", () => {
    const usesFiles = (file: string) => /"node:fs(\/promises)?"|\/disk\.ts"/.test(read(file));
    const syncs = /\bf(data)?sync(Sync)?\b|\.(data)?sync\(\)|\bflush: true/;
    const lines = linesWhere(filesIn("src").filter(usesFiles), (line) => syncs.test(line), false);
    expect([...new Set(lines.map((line) => line.split(":")[0]))]).toEqual([
      "src/base/files/drive.ts",
    ]);
  });

  test("a node follows its settings, and never asks whether it replaces Redis", () => {
    const files = nodeFilesOutside(["src/server/redis-server/"]);
    const knowsIt = /[dD]ropIn\b|\b(is|as|has|under)Redis(Server|Limit)|\/redis-server\/|\bargv0\b/;
    expect(linesWhere(files, (line) => knowsIt.test(line), false)).toEqual([]);
    const namesDirective = (line: string) => /maxmemory|maxclients|proto-max-bulk/.test(line);
    expect(linesWhere(filesIn("src/core"), namesDirective, false)).toEqual([]);
  });

  test("the sliced work of an HTTP request stops with that request", () => {
    const files = [...filesIn("src/server/http"), ...filesIn("src/core/routing", "pull.ts")];
    expect(linesWhere(files, (line) => line.includes("UNSTOPPABLE"))).toEqual([]);
  });

  test("imports between the five folders use an alias, and those within one are relative", () => {
    const folderOf = (path: string) => /^src\/([^/]+)\//.exec(path)?.[1];
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    const imports = files.flatMap((file) => {
      const found = withoutComments(read(file)).matchAll(/(?:from |import[ (])"([.#][^"]+)"/g);
      return [...found].map(([, path = ""]) => ({ file, path }));
    });
    const wrong = imports.filter(({ file, path }) => {
      const isAlias = path.startsWith("#");
      const target = folderOf(isAlias ? `src/${path.slice(1)}` : join(dirname(file), path));
      return target !== undefined && isAlias === (target === folderOf(file));
    });
    expect(imports.length).toBeGreaterThan(1000);
    expect(wrong.map(({ file, path }) => `${file}: ${path}`)).toEqual([]);
  });

  test("no array is spread into a call, which overflows the stack when the array is long", () => {
    const spread = /(\.(push|unshift|splice)|Math\.(min|max))\((?:[^()[\]{}]*,)?\s*\.\.\./;
    const found = filesIn("src").flatMap((file) => {
      const call = spread.exec(withoutComments(read(file)))?.[0];
      return call === undefined ? [] : [`${file}: ${call} (use src/base/structures/arrays.ts)`];
    });
    expect(found).toEqual([]);
  });

  test("only reach admits a key to a Redis command, which can't declare one for itself", () => {
    const files = filesIn("src/server/redis/commands").filter((it) => !it.endsWith("/reach.ts"));
    const admits = /\.checked\b|\.discover\((?!EVENT_FLAGS_KEY)|\bview\.writes\b|\brunRequest\b/;
    expect(linesWhere(files, (line) => admits.test(line), false)).toEqual([]);
  });

  test(`no line is longer than ${COLUMNS} columns`, () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    expect(files.length).toBeGreaterThan(10);
    expect(linesWhere(files, (line) => [...line].length > COLUMNS)).toEqual([]);
  });

  test("every lint suppression gives a reason", () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    const unexplained = /(biome-ignore(?!.*: \S+ \S+)|@ts-(ignore|nocheck|expect-error))(?!\()/;
    const others = files.filter((file) => !file.endsWith("conventions.test.ts"));
    expect(linesWhere(others, (line) => unexplained.test(line))).toEqual([]);
  });

  const IMAGES = ["Dockerfile", "deploy/redis.Dockerfile"];

  test.each(IMAGES)("%s builds with the Bun version that package.json pins", (file) => {
    const { devDependencies } = JSON.parse(read("package.json"));
    expect(read(file)).toContain(`FROM oven/bun:${devDependencies.bun} `);
  });

  test.each(IMAGES)("%s copies the license notices, and has a label for them", (file) => {
    expect(read(file)).toContain("/build/LICENSES-OF-OTHERS /usr/share/doc/kvnode/\n");
    expect(read(file)).toContain("org.opencontainers.image.licenses=");
  });

  test.each(IMAGES)("%s sets the runtime's environment variables", (file) => {
    for (const [name, text] of Object.entries(RUNTIME_ENVIRONMENT)) {
      expect(read(file)).toContain(`\nENV ${name}=${text}\n`);
    }
  });

  test("each node of the lab's Compose file postpones the last compiler tier", () => {
    const { services } = Bun.YAML.parse(read("docker-compose.yml")) as {
      services: Record<string, { environment: object }>;
    };
    const environments = Object.values(services).map(({ environment }) => environment);
    expect(environments).toMatchObject(new Array(6).fill(LATE_OPTIMIZATION));
  });

  test("the Compose files avoid keys that docker-compose 1 rejects, such as `name:`", () => {
    for (const file of ["docker-compose.yml", "docker-compose.partitioned.yml"]) {
      const keys = Object.keys(Bun.YAML.parse(read(file)) as object);
      const known = ["services", "networks", "volumes"];
      expect(keys.filter((key) => !key.startsWith("x-"))).toEqual(known);
    }
  });

  test("the lock file names no registry", () => {
    expect(read("package-lock.json")).not.toMatch(/https?:[^"]*\.tgz/);
  });
});
