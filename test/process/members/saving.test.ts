/** A node that must save or replace its data is killed, or lacks the room. It loses nothing. */
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";
import { call } from "../../support/http/call.ts";
import { untilBody } from "../../support/http/until-answer.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { placeOf, useFleets } from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { CHART, chartGroup, elect, MANUAL_JOIN, MANY_ELECTIONS, membersOf } from "./chart-like.ts";
import { command, follow, readyOf, saveAndEmpty, savedFilesIn, statusOf } from "./operator.ts";
import {
  contentsOf,
  dataAfterWrite,
  directoryOf,
  like,
  put,
  replaceDirectory,
  restart,
  snapshotOf,
  untilReplicated,
  untilShows,
  writeDataset,
} from "./volumes.ts";

useFleets();

const ROOT = join(import.meta.dir, "../../..");
const KILLED = [
  process.execPath,
  "--preload",
  join(ROOT, "test/support/faults/kill-while-saving.ts"),
  join(ROOT, "src/main.ts"),
];

/** Leaves the node stopped, on data that it must save whole before it can join again. */
type Outdate = (fleet: Fleet, node: Place) => Promise<void>;

const remove: Outdate = async (fleet, node) => {
  await command(await fleet.leader(), "member", "remove", node);
  await untilShows(node, { removed: true });
  await fleet.end(node);
  await put(await fleet.without(node).leader(), "later");
  await elect(fleet.without(node), MANY_ELECTIONS);
};

const rollBack: Outdate = async (fleet, node) => {
  await fleet.end(node);
  const snapshot = snapshotOf(node);
  await restart(fleet, node, { ready: true });
  await put(await fleet.leader(), "later");
  await elect(fleet, MANY_ELECTIONS);
  await untilReplicated(fleet);
  await fleet.end(node);
  replaceDirectory(node, snapshot);
};

const CAUSES: [string, Outdate][] = [
  ["returning", remove],
  ["rolled-back", rollBack],
];

const namesIn = (directory: string, pattern: RegExp) =>
  readdirSync(directory).filter((name) => pattern.test(name));

describe.each(CAUSES)("a %s node", (_, outdate) => {
  test.each(byTier({ all: [1], long: [1, 2, 3] }))(
    "is killed in its draft, after its file, and after commit %d of the drop",
    async (lastKill) => {
      const { fleet, first, third: node } = chartGroup();
      await fleet.startAll(KVNODE_COMMAND);
      const data = await writeDataset(fleet);
      await outdate(fleet, node);
      const filesAfterKill = async (KILL_AT: string) => {
        const killed = fleet.start(node, KILLED, { KILL_AT });
        const { code } = await waitUntil(killed.ended, { what: `the kill at ${KILL_AT}` });
        expect(code).toBe(137);
        const count = (pattern: RegExp) => namesIn(directoryOf(node), pattern).length;
        return { drafts: count(/\.jsonl\.new$/), finished: count(/\.jsonl$/) };
      };
      expect(await filesAfterKill("draft")).toEqual({ drafts: 1, finished: 0 });
      expect(await filesAfterKill("draft")).toEqual({ drafts: 1, finished: 0 });
      expect(await filesAfterKill("0")).toEqual({ drafts: 0, finished: 1 });
      expect(await filesAfterKill("0")).toEqual({ drafts: 0, finished: 1 });
      // A file that someone has emptied is written again, which shows that the node had its data.
      truncateSync(join(directoryOf(node), `${namesIn(directoryOf(node), /\.jsonl$/)}`));
      expect(await filesAfterKill(String(lastKill))).toEqual({ drafts: 0, finished: 2 });

      fleet.start(node, KVNODE_COMMAND);
      expect(await dataAfterWrite(fleet)).toEqual(like(data, "later", "afterward"));
      const files = savedFilesIn(await statusOf(first, "a separate, empty node"));
      expect(files).toHaveLength(1);
      for (const file of files) expect(await contentsOf(file)).toEqual(like(data));
    },
  );
});

describe.if(canMount())("on a small disk,", () => {
  const DISK_MIB = 64;
  const VALUES = 40;
  const VALUE_BYTES = 1_000_000;

  /** A group whose last node has a disk that holds the data once, but not twice. */
  async function halfFull(stack: AsyncDisposableStack, env: Env = {}) {
    const disk = mountSmallDisk(DISK_MIB * 1024) as SmallDisk;
    stack.defer(disk.unmount);
    const { fleet: roomy, first, third } = chartGroup(env);
    const node = { ...third, env: { ...third.env, DATA_DIR: join(disk.path, "data") } };
    const fleet = roomy.without(third).with(node);
    await fleet.startAll(KVNODE_COMMAND);
    for (let index = 0; index < VALUES; index++) {
      const value = randomBytes(VALUE_BYTES / 2).toString("hex");
      await runCommands(first.redisPort, [["SET", `large${index}`, value]]);
    }
    const data = await writeDataset(fleet);
    return { fleet, first, node, data, disk };
  }

  test("a member that needs a rebuild is emptied as advised", async () => {
    await using stack = new AsyncDisposableStack();
    const { fleet, first, node, data } = await halfFull(stack, { TOMBSTONE_MAX_AGE: "1s" });
    await fleet.end(node);
    await put(first, "deleted");
    await call("DELETE", `${first.url}/kv/deleted`);
    await untilBody(`${first.url}/status?data=false`, ({ tombstones }) => tombstones === 0);
    fleet.start(node, KVNODE_COMMAND);
    await statusOf(first, "the leader then refills it");
    const backup = await saveAndEmpty(fleet, node, await readyOf(node, "can't make room"));
    expect(await dataAfterWrite(fleet)).toEqual(like(data, "afterward"));
    expect(await contentsOf(backup)).toEqual(like(data));
  });

  test.each(CAUSES)(
    "a %s node keeps its data until it is emptied as advised",
    async (_, outdate) => {
      await using stack = new AsyncDisposableStack();
      const { fleet, first, node, data } = await halfFull(stack);
      await outdate(fleet, node);
      fleet.start(node, KVNODE_COMMAND);
      await readyOf(node, "can't make room");
      const backup = await saveAndEmpty(fleet, node, await statusOf(first, "can't make room"));
      expect(await dataAfterWrite(fleet)).toEqual(like(data, "later", "afterward"));
      expect(await contentsOf(backup)).toEqual(like(data));
    },
  );

  test.each([
    ["by itself", {}],
    ["by command", MANUAL_JOIN],
  ])("another node joins %s meanwhile, and the returning one once it has room", async (_, env) => {
    await using stack = new AsyncDisposableStack();
    const { fleet, first, node, data, disk } = await halfFull(stack, env);
    await remove(fleet, node);
    await restart(fleet, node, { removed: true });
    if (env === MANUAL_JOIN) {
      const adding = await runKvnode([
        "member",
        "add",
        node.url,
        "--node",
        first.url,
        "--wait",
        "1s",
      ]);
      expect(adding).toMatchObject({
        code: 4,
        stderr: expect.stringContaining("see kvnode status"),
      });
    }
    await statusOf(first, "It continues by itself when there is room");

    const added = placeOf("node4", "on disk", { ...CHART, ...env });
    const four = fleet.with(added);
    four.start(added, KVNODE_COMMAND, membersOf(...four.places));
    if (env === MANUAL_JOIN) await follow(await readyOf(added, "To join it, run"));
    await untilBody(`${first.url}/status?data=false`, ({ members }) => members.includes(added.url));
    await readyOf(node, "can't make room");

    Bun.spawnSync(["mount", "-o", "remount,size=256m", disk.path]);
    if (env === MANUAL_JOIN) await follow(await readyOf(node, "was removed"), "member add");
    expect(await dataAfterWrite(four)).toEqual(like(data, "later", "afterward"));
    const [file = "", ...others] = savedFilesIn(await statusOf(first, "a separate, empty node"));
    expect([await contentsOf(file), ...others]).toEqual([like(data)]);
  });
});
