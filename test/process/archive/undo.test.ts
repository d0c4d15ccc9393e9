/** `kvnode undo` and `kvnode history` with real nodes. Their rules are in the unit tests. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { showTime } from "#tools/cli/archive/times.ts";
import { expectExit } from "../../support/checks/expect-outcome.ts";
import {
  type Dump,
  dumpServer,
  fillServer,
  runCommands,
} from "../../support/data/redis-dataset.ts";
import { Credentials, type Holder } from "../../support/processes/credentials.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { type Finished, runKvnode } from "../../support/processes/kvnode-process.ts";
import { Nodes } from "../../support/processes/nodes.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { CUT, mark, put, written } from "../../unit/tools/cli/archive/archives.ts";
import { Archived, type Single, startSingle } from "./archived.ts";

const newDirectory = temporaryDirectories();

const linesOf = ({ stdout }: Finished) =>
  stdout
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

/** Archives what `spoil` does, and returns the arguments that undo it. */
async function archived(archive: Archived, url: string, spoil: () => Promise<unknown>) {
  await using writer = archive.follow(url);
  const fromMs = await writer.caughtUp();
  await spoil();
  await writer.caughtUp();
  expectExit(await writer.stop(), 0);
  return ["undo", archive.place, "--from", showTime(fromMs), "--to", "latest"];
}

/** An archive on disk, with one generation for each list of lines. */
async function archiveOf(...generations: string[][]): Promise<Archived> {
  const archive = new Archived(join(newDirectory(), "archive"));
  const { store } = await written(...generations);
  for (const [name, bytes] of store.files) await Bun.write(join(archive.place, name), bytes);
  return archive;
}

/** Passes requests on to a node. `before` may answer the batches of the key `big` in its place. */
function proxyTo(url: string, before: (number: number) => Promise<Response | undefined>) {
  let batches = 0;
  return Bun.serve({
    hostname: HOST,
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { method, headers, signal } = request;
      const { pathname, search } = new URL(request.url);
      const body = method === "POST" ? await request.text() : null;
      const answer = body?.includes('"load":"big"') ? await before(++batches) : undefined;
      return answer ?? fetch(url + pathname + search, { method, headers, body, signal });
    },
  });
}

describe("a window that changes keys of all types", () => {
  const archive = new Archived(join(newDirectory(), "archive"));
  const LIBRARY = "#!lua name=later\nredis.register_function('later', function() return 1 end)";
  const ELEMENTS = Array.from({ length: 300 }, (_, at) => `${at}`.padEnd(10_000));
  let node: Single;
  let good: Dump;
  let words: string[];
  const undo = (...flags: string[]) => archive.run(...words, "--node", node.url, ...flags);

  beforeAll(async () => {
    node = await startSingle();
    await fillServer(node.port, { hasFieldTtls: true, keysPerType: 4, largeSize: 700 });
    await runCommands(node.port, [
      ["MSET", "price:1", 10, "price:2", 20, "", "empty"],
      ["HSET", "cart", "kept", 1, "changed", 1, "removed", 1],
      ["RPUSH", "big", ...ELEMENTS],
    ]);
    good = await dumpServer(node.port);
    words = await archived(archive, node.url, async () => {
      await runCommands(node.port, [
        ["MSET", "price:1", "\x1b[2J\xc2\x9b", "price:2", 0],
        ["DEL", "big", ""],
        ["MULTI"],
        ["HSET", "cart", "changed", 2, "added", 1],
        ["HDEL", "cart", "removed"],
        ["EXEC"],
        ["FUNCTION", "LOAD", LIBRARY],
        ["SELECT", 1],
        ["FLUSHDB"],
      ]);
      await fillServer(node.port, {
        seed: 2,
        databases: [2],
        hasLibraries: false,
        keysPerType: 2,
        largeSize: 200,
      });
    });
  });
  afterAll(() => node.stop());

  test("is in the history of its keys, as plain text", async () => {
    const price = await archive.run("history", archive.place, "price:1");
    expect(price.stdout).toMatch(/^\S+Z {2}"10"\n\S+Z {2}"\\u001b\[2J\\u009b"/);
    const cart = linesOf(await archive.run("history", archive.place, "cart", "--json"));
    expect(cart.at(-1)).toMatchObject({
      value: { type: "hash", size: 3 },
      added: [{ field: "added", value: "1" }],
      changed: [{ from: { value: "1" }, to: { field: "changed", value: "2" } }],
      removed: [{ field: "removed" }],
    });
    expectExit(await archive.run("history", archive.place, "cart", "--db=5"), 1, "no version");
  });

  test("is not undone without --apply, for unclear times, or in another group", async () => {
    const bad = await dumpServer(node.port);
    const dryRun = await undo();
    expectExit(dryRun, 0, "Nothing was written");
    expect(dryRun.stdout).toMatch(/^price: +0 +2 +0 +0$/m);
    expectExit(await undo("--apply", "--to=1h ago"), 2, "later than --to");
    expectExit(await undo("--apply", "--from=2027-01-31T12:00"), 2, "with a zone");
    expectExit(await undo("--apply", "--from=1h ago"), 2, "choose a time from");
    await using other = await startSingle();
    expectExit(await undo("--apply", "--node", other.url), 2, "the archive's group");
    expect(await dumpServer(node.port)).toEqual(bad);
  });

  test("skips a key that is gone, and says that it may have been evicted", async () => {
    await node.ask("DEL", "price:2");
    const skipped = await undo("--apply", "--prefix=price:2");
    expectExit(skipped, 1, "1 key was written, deleted or evicted after --to");
    expect(skipped.stdout).toContain("price:2  (deleted or evicted since)");
  });

  test("has a large key, which is named if a client writes it during its undo", async () => {
    using meddling = proxyTo(node.url, async (number) => {
      if (number === 2) await node.ask("RPUSH", "big", "meddled");
      return undefined;
    });
    const torn = await undo("--apply", "--prefix=big", "--node", meddling.url.origin);
    expectExit(torn, 4, "wrote big in database 0");
    expect(await node.ask("LINDEX", "big", -1)).toBe("meddled");
    expectExit(await undo("--apply", "--prefix=big"), 1, "1 key was written after --to");
  });

  test("is undone, except for the keys that were written since, and for functions", async () => {
    await runCommands(node.port, [
      ["SET", "price:2", 22],
      ["HEXPIRE", "cart", 3_600, "FIELDS", 1, "kept"],
      ["EXPIRE", "price:1", 3_600],
    ]);
    const first = await undo("--apply", "--json");
    expectExit(first, 1, "undo leaves them alone");
    const skipped = linesOf(first).filter(({ action }) => action === "skip");
    expect(skipped.map(({ key }) => key)).toEqual(["big", "price:2"]);
    expect(await node.ask("FCALL", "later", 0)).toBe(1);
    expect(await node.ask("GET", "price:2")).toBe("22");
    await runCommands(node.port, [
      ["SET", "price:2", 20],
      ["DEL", "big"],
      ["RPUSH", "big", ...ELEMENTS],
    ]);
    expect((await dumpServer(node.port)).keys).toEqual(good.keys);
    expect(await undo("--apply", "--json")).toMatchObject({ code: 0, stdout: "" });
  });
});

test("a history goes on at the base after a damaged file, and names that file", async () => {
  const archive = await archiveOf(
    [put("a"), mark(10_000, true), CUT, put("b"), mark(10_400), CUT, mark(10_800)],
    ['{"key":"a","value":2,"version":"1.2"}', mark(20_000, true)],
  );
  await Bun.write(join(archive.place, "00000001/00000001.kvlog"), "damaged");
  const history = await archive.run("history", archive.place, "a", "--json");
  expectExit(history, 2, "00000001/00000001.kvlog is damaged");
  expect(linesOf(history)).toMatchObject([{ value: 1 }, { value: 2, after: showTime(10_000) }]);
});

test("an undo from the end of a gap says how to include the gap's changes", async () => {
  const archive = await archiveOf([put("a"), mark(10_000, true), put("b"), mark(15_000, true)]);
  await using node = await startSingle();
  const notesFrom = async (ms: number) => {
    const times = ["--from", showTime(ms), "--to", "latest"];
    return (await archive.run("undo", archive.place, ...times, "--node", node.url)).stderr;
  };
  expect(await notesFrom(15_000)).toContain(`use --from ${showTime(10_000)}`);
  expect(await notesFrom(10_000)).not.toContain("gap");
});

test("a second run completes a large key that the first has left half written", async () => {
  await using node = await startSingle();
  const fields = Array.from({ length: 3_000 }, (_, at) => [`f${at}`, `${at}`.padEnd(1_000)]);
  await runCommands(node.port, [
    ["HSET", "big", ...fields.flat()],
    ["EXPIRE", "big", 3_600],
  ]);
  const good = await dumpServer(node.port);
  const archive = new Archived(join(newDirectory(), "archive"));
  const words = await archived(archive, node.url, () => node.ask("HSET", "big", "f0", "bad"));
  const full = { error: "out_of_memory", message: "The memory is full." };
  using failing = proxyTo(node.url, async (number) =>
    number === 2 ? Response.json(full, { status: 507 }) : undefined,
  );
  const first = await archive.run(...words, "--apply", "--node", failing.url.origin);
  expectExit(first, 1, "run it again");
  expect(await node.ask("HLEN", "big")).toBeWithin(1, fields.length);
  expectExit(await archive.run(...words, "--apply", "--node", node.url), 0, "1 key restored");
  expect(await dumpServer(node.port)).toEqual(good);
});

test("an undo needs a write token and a leader, and takes no failover for a write", async () => {
  const credentials = new Credentials(newDirectory());
  await using nodes = new Nodes(credentials);
  const [first, second, third] = await nodes.group();
  const launchAs = (holder: Holder) => ({
    env: { KVNODE_TOKEN: credentials.tokens[holder], KVNODE_CA: credentials.tls.TLS_CA },
  });
  const write = async (value: number) =>
    expectExit(
      await runKvnode(["put", "a", `${value}`, "--node", first.url], launchAs("write")),
      0,
    );
  await write(1);
  const archive = new Archived(join(newDirectory(), "archive"), launchAs("read"));
  const words = await archived(archive, second.url, () => write(2));
  await first.stop("SIGKILL");
  const leader = await nodes.leaderAmong([second, third]);
  const follower = leader === second ? third : second;
  await nodes.ready(leader, follower);
  const undo = (holder: Holder) =>
    runKvnode([...words, "--apply", "--node", follower.url], launchAs(holder));
  expectExit(await undo("read"), 1, "write");
  expectExit(await undo("write"), 0, "1 key restored, 0 deleted, 0 skipped");
  const read = await nodes.ask(leader, "GET /kv/a", { as: "read" });
  expect(`${read.body.value}`).toBe("1");
  await leader.stop("SIGKILL");
  expectExit(await undo("write"), 3);
});
