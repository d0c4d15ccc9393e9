/** Cluster mode in a group whose members run this build and the previous release. */
import { expect, test } from "bun:test";
import { bulk, Wire } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { groupOf, useFleets } from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { commandOf, PREVIOUS, useReleases } from "./releases.ts";

useFleets();

async function ask({ redisPort }: Place, line: string): Promise<string> {
  using wire = new Wire(redisPort);
  return await wire.ask(line);
}

const movedTo = ({ redisPort }: Place) => `-MOVED 15495 127.0.0.1:${redisPort}\r\n`;

async function untilMoved(replica: Place, owner: Place): Promise<void> {
  await waitUntil(async () => (await ask(replica, "GET a")) === movedTo(owner), { what: "MOVED" });
}

test.if(useReleases([PREVIOUS]))("each release redirects to an owner of the other", async () => {
  const fleet = groupOf("in memory", { WRITE_QUORUM: "1", REDIS_DISCOVERY: "cluster" });
  const owner = fleet.writable[0] as Place;
  const [upgraded, older] = fleet.without(owner).places as [Place, Place];
  for (const place of fleet.places) {
    fleet.start(place, commandOf(place === upgraded ? "this build" : PREVIOUS));
  }
  for (const { url } of fleet.places) await untilStatus(200, "GET", `${url}/ready`);
  for (const replica of [upgraded, older]) await untilMoved(replica, owner);
  const moved = movedTo(owner);
  expect([await ask(upgraded, "INCR a"), await ask(older, "INCR a")]).toEqual([moved, moved]);
  expect(await ask(owner, "INCR a")).toBe(":1\r\n");

  expect((await call("POST", `${upgraded.url}/admin/promote`, {})).status).toBe(200);
  expect(await ask(upgraded, "INCR a")).toBe(":2\r\n");
  await untilMoved(older, upgraded);
  expect(await ask(upgraded, "ROLE")).toContain(bulk("master"));
});
