/** `GET /lab/write`: the write trace, on a real group. */
import { afterAll, expect, test } from "bun:test";
import type { SeenWrite } from "#core/contracts/api/write-trace.ts";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const group = await startHttpGroup({ followers: 3, writeQuorum: 2 });
afterAll(() => group.stop());

async function look(): Promise<SeenWrite | null> {
  const { status, body } = await call("GET", `${group.leader.url}/lab/write`);
  expect([status, body.next]).toEqual([200, expect.stringContaining("write a key")]);
  return body.write as SeenWrite | null;
}

test("times each follower, and shows which acknowledgement completed the write", async () => {
  expect(await look()).toBeNull();
  const { url } = group.leader;
  await call("PATCH", `${url}/config`, { minDelay: "5ms", maxDelay: "40ms" });
  const written = await call("PUT", `${url}/kv/greeting`, { value: "hello" });
  const seen = await look();
  const { key, version, required, minDelay, maxDelay } = seen as SeenWrite;
  expect([key, version, required]).toEqual(["greeting", written.body.version as string, 2]);
  expect([minDelay, maxDelay]).toEqual(["5ms", "40ms"]);

  const confirmed = async () => {
    const now = await look();
    return now?.copies.every(({ confirmedMs }) => confirmedMs !== null) ? now : undefined;
  };
  const last = await waitUntil(confirmed, { what: "every acknowledgement" });
  const { copies, answeredMs, releasedBy } = last;
  const sorted = copies.toSorted((one, other) => one.confirmedMs! - other.confirmedMs!);
  expect(sorted[1]).toMatchObject({ node: releasedBy, confirmedMs: answeredMs });
  for (const { delayMs, leftMs, arrivedMs, heldMs, confirmedMs } of copies) {
    expect(delayMs).toBeWithin(5, 40);
    const times = [delayMs, leftMs, arrivedMs, heldMs, confirmedMs];
    const known = times.filter((ms) => ms !== null);
    expect(known).toEqual(known.toSorted((one, other) => one - other));
  }
});

test("a follower returns the leader's address, and a query is rejected", async () => {
  const [follower] = group.followers;
  const refused = await call("GET", `${follower!.url}/lab/write`);
  expect(refused.status).toBe(403);
  expect(refused.body).toMatchObject({ error: "not_leader", leader: group.leader.url });
  expect((await call("GET", `${group.leader.url}/lab/write?key=a`)).status).toBe(400);
});

test("a worker of a partitioned cluster explains where tracing is available", async () => {
  const cluster = await startHttpWorkers({ workers: 2 });
  const { status, body } = await call("GET", `${cluster.workers[0]!.url}/lab/write`);
  await cluster.stop();
  expect([status, body.error]).toEqual([404, "not_found"]);
  expect(body.message).toContain("`kvnode cluster`");
});
