/** What happens only on a `WideNetwork`. Clients may notice no more of it than a delay. */
import assert from "node:assert/strict";
import { bulk, OK } from "../redis/wire.ts";
import { logged } from "../support/processes/nodes.ts";
import type { Application } from "./application.ts";
import { openAsAdmin } from "./bulk-data.ts";
import type { Deployment, Machine } from "./deployment.ts";
import type { WideNetwork } from "./network.ts";
import { type Procedure, rejoin } from "./procedures.ts";

export const NETWORK_PROCEDURES: readonly Procedure[] = [largeValues, dnsOutage];

/** At 10 Mbit/s, this takes longer than a link may be silent. */
const LARGE_BYTES = 4_000_000;

/** A value is written at one node, read at another, and published. No link may break. */
async function largeValues(deployment: Deployment, application: Application): Promise<void> {
  const leader = await deployment.leader();
  const [one, other] = deployment.machines.filter((each) => each !== leader) as [Machine, Machine];
  const before = countLosses(deployment);
  const value = "x".repeat(LARGE_BYTES);
  using writer = await openAsAdmin(deployment, one);
  using reader = await openAsAdmin(deployment, other);
  // The store is full, so the value goes to the cache.
  for (const wire of [writer, reader]) await wire.ask("SELECT 1");
  assert.equal(await writer.ask(["SET", "report", value]), OK);
  const read = await reader.ask(["EVAL", "return redis.call('get', KEYS[1])", "1", "report"]);
  assert(read === bulk(value), `the value was read as ${read.slice(0, 200)}`);
  await reader.ask("SUBSCRIBE reports");
  await writer.ask(["PUBLISH", "reports", value]);
  assert((await reader.reply()).endsWith(bulk(value)), "the message did not arrive");
  assert.equal(await writer.ask("DEL report"), ":1\r\n");
  await application.progress();
  assert.equal(countLosses(deployment), before, "a link was closed, or a leader was replaced");
}

function countLosses({ history }: Deployment): number {
  const events = ["follower.lost", "leader.lost", "leader.deposed", "peer.missed"];
  return history.flatMap((node) => events.flatMap((event) => logged(node, event))).length;
}

/** The leader fails during the outage. A process that starts knows no address, so it waits. */
async function dnsOutage(deployment: Deployment, application: Application): Promise<void> {
  const { names } = deployment.network as WideNetwork;
  const leader = await deployment.leader();
  names.fail("refusing");
  await application.progress();
  names.fail("silent");
  application.conditions.hasCrash = true;
  await deployment.kill(leader);
  await application.progress();
  names.recover();
  await rejoin(deployment, leader);
}
