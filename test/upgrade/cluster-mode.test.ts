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

test.if(useReleases([PREVIOUS]))("an upgraded replica redirects to an older owner", async () => {
  const fleet = groupOf("in memory", { WRITE_QUORUM: "1", REDIS_DISCOVERY: "cluster" });
  const owner = fleet.writable[0] as Place;
  const [upgraded, older] = fleet.without(owner).places as [Place, Place];
  for (const place of fleet.places) {
    fleet.start(place, commandOf(place === upgraded ? "this build" : PREVIOUS));
  }
  for (const { url } of fleet.places) await untilStatus(200, "GET", `${url}/ready`);
  const moved = `-MOVED 15495 127.0.0.1:${owner.redisPort}\r\n`;
  await waitUntil(async () => (await ask(upgraded, "GET a")) === moved, { what: "MOVED" });
  expect([await ask(upgraded, "INCR a"), await ask(older, "INCR a")]).toEqual([moved, ":1\r\n"]);

  expect((await call("POST", `${upgraded.url}/admin/promote`, {})).status).toBe(200);
  expect([await ask(upgraded, "INCR a"), await ask(older, "INCR a")]).toEqual([":2\r\n", ":3\r\n"]);
  expect(await ask(upgraded, "ROLE")).toContain(bulk("master"));
});
