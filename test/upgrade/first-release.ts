/**
 * Upgrades groups and clusters of the first release node by node, under load. `npm run
 * test:upgrade` builds that release from the git history, so it needs a full clone.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import { startAutoFailover } from "../support/auto-failover.ts";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import {
  BUILD_MS,
  buildRelease,
  clusterOf,
  groupOf,
  KINDS,
  newDirectory,
  UPGRADE_MS,
} from "./deployments.ts";
import { Writer } from "./writer.ts";

let old: readonly string[];

beforeAll(async () => {
  old = await buildRelease("c7471e3");
}, BUILD_MS);

const conditional = (url: string, key: string) =>
  call("PUT", `${url}/kv/${key}`, { value: 1 }, { "if-none-match": "*" });

describe.each(KINDS)("a group of the first release %s", (kind) => {
  test(
    "is upgraded node by node, refuses writes only while its leader is down, and loses nothing",
    async () => {
      const fleet = groupOf(kind);
      await fleet.startAll(old);
      const { url } = fleet.place("leader");
      const writer = new Writer(() => url);
      await writer.reaches(200);
      // The leader goes first. It refuses writes that the old nodes cannot store, and names those
      // nodes.
      await writer.excuse(() => fleet.restart("leader", KVNODE_COMMAND));
      await writer.reaches(400);
      const early = await conditional(url, "early");
      expect([early.status, early.body.error]).toEqual([409, "upgrade_first"]);
      expect(early.body.message).toContain(fleet.place("follower1").url);
      expect((await call("GET", `${url}/kv/early`)).status).toBe(404);
      await fleet.restart("follower1", KVNODE_COMMAND);
      await writer.reaches(600);
      await fleet.restart("follower2", KVNODE_COMMAND);
      await writer.reaches(800);
      await waitUntil(async () => (await conditional(url, "late")).status === 200, {
        what: "preconditions to be accepted",
      });
      await writer.stop();
      await writer.verify(fleet.urls);
    },
    UPGRADE_MS,
  );
});

test(
  "a node can be downgraded until a new feature is stored, and then explains why not",
  async () => {
    const fleet = groupOf("on disk");
    await fleet.startAll(old);
    const { url } = fleet.place("leader");
    const writer = new Writer(() => url);
    await writer.reaches(100);
    for (const id of ["follower1", "follower2"]) await fleet.restart(id, KVNODE_COMMAND);
    await writer.excuse(() => fleet.restart("leader", KVNODE_COMMAND));
    await writer.reaches(200);
    await fleet.restart("follower1", old);
    await writer.reaches(300);
    await fleet.restart("follower1", KVNODE_COMMAND);
    await writer.stop();
    await writer.verify(fleet.urls);
    await waitUntil(async () => (await conditional(url, "new")).status === 200, {
      what: "preconditions to be accepted",
    });
    await waitUntil(
      async () => (await call("GET", `${fleet.place("follower1").url}/kv/new`)).status === 200,
      {
        what: "the follower to have it",
      },
    );
    const ended = await fleet.startRefused("follower1", old);
    expect(ended.code).toBe(2);
    expect(ended.stderr).toContain("newer kvnode");
  },
  UPGRADE_MS,
);

test(
  "what the first release has written before kill -9 is opened whole",
  async () => {
    const fleet = groupOf("on disk");
    await fleet.startAll(old);
    const { url } = fleet.place("leader");
    const writer = new Writer(() => url);
    await writer.reaches(500);
    await writer.excuse(async () => {
      await fleet.killAll();
      await writer.stop();
    });
    await fleet.startAll(KVNODE_COMMAND);
    await writer.verify(fleet.urls);
  },
  UPGRADE_MS,
);

describe.each(KINDS)("a partitioned cluster of the first release %s", (kind) => {
  test(
    "is upgraded node by node, refuses no write at the others, and loses nothing",
    async () => {
      const fleet = clusterOf(kind);
      await fleet.startAll(old);
      const workers = fleet.places.filter(({ id }) => id !== "controller");
      let asked = workers;
      let count = 0;
      const writer = new Writer(() => asked[count++ % asked.length]!.url);
      await writer.reaches(200);
      for (const { id } of fleet.places) {
        // Requests to the other workers must not be refused in the meantime.
        asked = workers.filter((worker) => worker.id !== id);
        await writer.more(2);
        await fleet.restart(id, KVNODE_COMMAND);
        asked = workers;
        await writer.more(200);
        if (id === "w1") {
          const early = await call("GET", `${fleet.place(id).url}/backup`);
          expect([early.status, early.body.error]).toEqual([409, "upgrade_first"]);
        }
      }
      await writer.stop();
      await writer.verify(
        workers.map(({ url }) => url),
        "",
      );
      await waitUntil(
        async () => (await conditional(workers[0]!.url, "{tag}late")).status === 200,
        {
          what: "preconditions to be accepted",
        },
      );
    },
    UPGRADE_MS,
  );
});

test(
  "the directory of kvnode cluster --auto-failover opens whole, with the controller it had",
  async () => {
    const args = ["--data-dir", newDirectory()];
    const before = await startAutoFailover(args, { command: old });
    const keys = Array.from({ length: 100 }, (_, index) => `key${index}`);
    for (const key of keys) {
      expect((await call("PUT", `${before.worker(1)}/kv/${key}`, { value: key })).status).toBe(200);
    }
    await before.stop();
    const after = await startAutoFailover(args, { port: before.port });
    expect(after.process.stdout()).toMatch(/^controller +http/m);
    for (const key of keys) {
      expect((await call("GET", `${after.worker(4)}/kv/${key}`)).body.value).toBe(key);
    }
    expect((await after.stop()).code).toBe(0);
  },
  UPGRADE_MS,
);
