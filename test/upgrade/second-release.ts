/**
 * Upgrades from the second release, which already has TTLs, raw values, idempotency keys and
 * automatic failover. It has today's protocol and file format, so nodes can also be downgraded.
 */
import { beforeAll, expect, test } from "bun:test";
import { call } from "../support/call.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";
import {
  BUILD_MS,
  buildRelease,
  clusterOf,
  failoverGroupOf,
  groupOf,
  KINDS,
  UPGRADE_MS,
} from "./deployments.ts";
import { Writer } from "./writer.ts";

let old: readonly string[];

beforeAll(async () => {
  old = await buildRelease("d57c9d0");
}, BUILD_MS);

const BYTES = Buffer.from([0, 255, 128]);

const increment = (url: string, name: string) =>
  call("PATCH", `${url}/kv/counter-${name}`, { add: 1 }, { "idempotency-key": name });

/** Stores one of each kind of entry under this name. */
async function storeSample(url: string, name: string): Promise<void> {
  const answers = [
    await call("PUT", `${url}/kv/session-${name}`, { value: name, ttl: "1h" }),
    await call("PUT", `${url}/kv/brief-${name}`, { value: name, ttl: "200ms" }),
    await call("PUT", `${url}/kv/raw-${name}?raw`, BYTES),
    await increment(url, name),
  ];
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
}

async function expectSample(url: string, name: string): Promise<void> {
  const read = (kind: string) => call("GET", `${url}/kv/${kind}-${name}?level=linearizable`);
  const session = await waitUntil(
    async () => {
      const { status, body } = await read("session");
      return status === 200 && body;
    },
    { what: `${url} to serve the sample ${name}` },
  );
  expect(session).toMatchObject({ value: name, ttl: expect.any(String) });
  expect((await read("raw")).body.base64).toBe(BYTES.toString("base64"));
  // The idempotency record answers the retry, so nothing is added.
  expect((await increment(url, name)).body.value).toBe(1);
  await waitUntil(async () => (await read("brief")).status === 404, { what: "a key to expire" });
}

test(
  "either version opens what the other has written before kill -9",
  async () => {
    const fleet = groupOf("on disk");
    const { url } = fleet.place("leader");
    await fleet.startAll(old);
    expect((await call("PATCH", `${url}/config`, { writeQuorum: 2 })).status).toBe(200);
    for (const [name, next] of [
      ["old", KVNODE_COMMAND],
      ["new", old],
    ] as const) {
      await storeSample(url, name);
      await fleet.killAll();
      await fleet.startAll(next);
      await expectSample(url, name);
      expect((await call("GET", `${url}/config`)).body.writeQuorum).toBe(2);
    }
  },
  UPGRADE_MS,
);

test.each(KINDS)(
  "a group with automatic failover is upgraded node by node, %s",
  async (kind) => {
    const fleet = failoverGroupOf(kind);
    await fleet.startAll(old);
    let count = 0;
    const writer = new Writer(() => fleet.urls[count++ % fleet.urls.length] as string);
    const names: string[] = [];
    for (const { id, url } of fleet.places) {
      await storeSample(url, id);
      names.push(id);
      await writer.more(200);
      await writer.excuse(async () => {
        await fleet.restart(id, KVNODE_COMMAND);
        for (const each of fleet.urls) for (const name of names) await expectSample(each, name);
      });
    }
    await writer.more(200);
    await writer.stop();
    await writer.verify(fleet.urls, "?level=linearizable");
  },
  UPGRADE_MS,
);

test.each(KINDS)(
  "a partitioned cluster is upgraded with no failed write, %s",
  async (kind) => {
    const fleet = clusterOf(kind);
    await fleet.startAll(old);
    const workers = fleet.urls.slice(1);
    await storeSample(workers[0] as string, "old");
    let asked = workers;
    let count = 0;
    const writer = new Writer(() => asked[count++ % asked.length] as string);
    // The controller goes last here; the test of the first release upgrades it first.
    for (const { id, url } of fleet.places.toReversed()) {
      asked = workers.filter((worker) => worker !== url);
      await writer.more(2);
      await fleet.restart(id, KVNODE_COMMAND);
      asked = workers;
      await writer.more(200);
      for (const worker of workers) await expectSample(worker, "old");
    }
    await writer.stop();
    await writer.verify(workers, "");
  },
  UPGRADE_MS,
);
