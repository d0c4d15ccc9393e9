/** Fills the nodes of a fleet, exchanges their volumes, and reads their saved data. */
import { expect } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { copyDirectory } from "../../support/data/directories.ts";
import { type Dump, dumpServer, fillServer } from "../../support/data/redis-dataset.ts";
import { call } from "../../support/http/call.ts";
import { untilBody, untilStatus } from "../../support/http/until-answer.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { newDirectory, singleOf } from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { withErrors } from "../../upgrade/stages.ts";

/** Every type in three databases, with TTLs of keys and fields, and function libraries. */
const DATASET = { keysPerType: 1, largeSize: 200, hasFieldTtls: true };
/** TTLs pause while a node without a leader is down. */
const TTL_SHIFT_MS = 120_000;

export const directoryOf = ({ env }: Place) => String(env.DATA_DIR);

export const untilShows = ({ url }: Place, fields: object) =>
  untilBody(`${url}/status?data=false`, (status) => Bun.deepMatch(fields, status));

export const put = ({ url }: Place, key: string) =>
  untilStatus(200, "PUT", `${url}/kv/${key}`, { value: 1 });

/** Writes the dataset, and resolves to the group's data when all nodes have it. */
export async function writeDataset(fleet: Fleet): Promise<Dump> {
  const { redisPort } = await fleet.leader();
  await fillServer(redisPort, DATASET);
  const data = await dumpServer(redisPort);
  await untilReplicated(fleet);
  return data;
}

/** Starts the nodes, and resolves when all have the dataset. */
export async function fill(fleet: Fleet) {
  await fleet.startAll(KVNODE_COMMAND);
  const data = await writeDataset(fleet);
  const leader = await fleet.leader();
  const [other, node] = fleet.without(leader).places as [Place, Place];
  return { leader, other, node, data };
}

export async function untilReplicated(fleet: Fleet): Promise<void> {
  const { body } = await call("GET", `${(await fleet.leader()).url}/status?data=false`);
  for (const { url } of fleet.places) {
    await untilBody(`${url}/status?data=false`, ({ watermark }) => watermark >= body.watermark);
  }
}

/** Resolves when the node has loaded its directory and shows these fields in its status. */
export async function restart(fleet: Fleet, place: Place, fields: object = {}, env: Env = {}) {
  await fleet.end(place, "SIGKILL");
  fleet.start(place, KVNODE_COMMAND, env);
  await untilShows(place, { node: place.id, ...fields });
}

/** The node must not be running. */
export function snapshotOf(place: Place): string {
  return copyDirectory(directoryOf(place), newDirectory());
}

/** Without a `source`, the directory becomes empty. */
export function replaceDirectory(place: Place, source = newDirectory()): void {
  rmSync(directoryOf(place), { recursive: true });
  cpSync(source, directoryOf(place), { recursive: true });
}

/** Resolves to what a separate, empty node holds after it has read this backup or lost writes. */
export async function contentsOf(file: string): Promise<Dump> {
  const target = singleOf();
  await target.startAll(KVNODE_COMMAND);
  const { url, redisPort } = await target.entry();
  const verb = file.endsWith(".jsonl") ? "import" : "restore";
  expect(await runKvnode([verb, file, "--node", url])).toMatchObject({ code: 0 });
  const contents = await dumpServer(redisPort);
  await target.killAll();
  return contents;
}

/** Matches this data after a way through a file, together with the keys that `put` has added. */
export function like({ keys, libraries }: Dump, ...added: string[]): Dump {
  const expected = [
    ...Object.entries(keys).map(([name, key]) => [name, withErrors(key, TTL_SHIFT_MS)]),
    ...added.map((name) => [`0:${name}`, { type: "string", expiresAtMs: -1, value: "1" }]),
  ];
  return { keys: Object.fromEntries(expected), libraries };
}

/** Resolves to the group's data, once it has taken another write and all nodes have the same. */
export async function dataAfterWrite(fleet: Fleet) {
  await fleet.untilReady();
  const leader = await fleet.leader();
  await put(leader, "afterward");
  await fleet.untilEqual();
  return await dumpServer(leader.redisPort);
}
