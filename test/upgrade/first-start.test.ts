/** The first start of this release on old directories, when it is killed or gets no answer. */
import { describe, expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { FEATURE_LEVEL_MAX } from "#core/contracts/protocol/protocol.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import type { Version } from "../../bench/guard/releases.ts";
import {
  type Finished,
  KVNODE_COMMAND,
  type KvnodeProcess,
} from "../support/processes/kvnode-process.ts";
import { SEED } from "../support/runner/seed.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Contents } from "./contents.ts";
import { fleetFor, type Kind, newDirectory, useFleets } from "./deployments.ts";
import type { Fleet, Place } from "./fleet.ts";
import { commandOf, LEVELS, OLDEST_PEER, TOO_OLD, useReleases } from "./releases.ts";

const KILLS_MS = 300_000;
const random = createSeededRandom(SEED);

useFleets();

type Moment = (node: KvnodeProcess) => Promise<unknown>;

/** The moments at which to kill a start like this one: at each line of its log, and at random. */
function momentsOf(log: string, durationMs: number): Moment[] {
  const events = new Set(log.match(/"msg":"[^"]+"/g));
  const atEvents = [...events].map((event): Moment => {
    // Some events depend on the timing, and may not come again.
    const options = { intervalMs: 1, timeoutMs: 2 * durationMs };
    return (node) => waitUntil(() => node.stdout().includes(event), options).catch(() => {});
  });
  const atRandom: Moment = () => Bun.sleep(random.next() * durationMs);
  return LONG_SUITE ? [...atEvents, ...Array(4).fill(atRandom)] : [atRandom];
}

/** Copies the directories of a stopped fleet, and returns a function that puts them back. */
function saveDirectories({ places }: Fleet): () => void {
  const pairs = places.map(({ env }) => [String(env.DATA_DIR), newDirectory()] as const);
  for (const [directory, copy] of pairs) cpSync(directory, copy, { recursive: true });
  return () => {
    for (const [directory, copy] of pairs) {
      rmSync(directory, { recursive: true });
      cpSync(copy, directory, { recursive: true });
    }
  };
}

/** The old release must open the directory, or say that it is too new. */
async function tryOldRelease(fleet: Fleet, place: Place, version: Version): Promise<void> {
  let end: Finished | undefined;
  void fleet.start(place, commandOf(version)).finished.then((finished) => (end = finished));
  await waitUntil(async () => end !== undefined || (await fetch(`${place.url}/status`)).ok);
  if (end) expect([end.code, end.stderr]).toEqual([2, expect.stringContaining("newer kvnode")]);
  await fleet.end(place, "SIGKILL");
}

const isAvailable = useReleases(["0.1", TOO_OLD, OLDEST_PEER]);

describe.if(isAvailable)("a kill during the first start loses nothing", () => {
  const cases: [Kind, Version, string][] = [
    ["group", TOO_OLD, "node1"],
    ["group", "0.1", "leader"],
    ["group", OLDEST_PEER, "node2"],
    ["cluster", TOO_OLD, "w1"],
    ["cluster", TOO_OLD, "controller"],
  ];
  const chosen = LONG_SUITE ? cases : cases.slice(0, 1);

  test.each(chosen)(
    "if the %s of %s was stopped, at each step of %s",
    async (kind, version, id) => {
      const fleet = fleetFor(kind, version);
      const place = fleet.place(id);
      const contents = await Contents.writtenBy(version, fleet);
      await fleet.killAll();
      const putBack = saveDirectories(fleet);
      const startedAtMs = performance.now();
      await fleet.startAll(KVNODE_COMMAND);
      await fleet.untilLevel(FEATURE_LEVEL_MAX);
      const log = fleet.processOf(place).stdout();
      for (const moment of momentsOf(log, performance.now() - startedAtMs)) {
        await fleet.killAll();
        putBack();
        for (const each of fleet.places) fleet.start(each, KVNODE_COMMAND);
        await moment(fleet.processOf(place));
        await fleet.killAll();
        await tryOldRelease(fleet, place, version);
        await fleet.startAll(KVNODE_COMMAND);
        await fleet.untilLevel(FEATURE_LEVEL_MAX);
        await contents.checkListing(fleet);
      }
      await contents.check(fleet);
    },
    KILLS_MS,
  );

  test.each(chosen)(
    "if the %s of %s keeps running, and that release returns after each step of %s",
    async (kind, version, id) => {
      const fleet = fleetFor(kind, version);
      const place = fleet.place(id);
      const contents = await Contents.writtenBy(version, fleet);
      const goBack = async () => {
        await fleet.end(place, "SIGKILL");
        await fleet.restart(place, commandOf(version), { waits: false });
        await contents.checkListing(fleet);
        await fleet.end(place);
      };
      await fleet.end(place);
      const startedAtMs = performance.now();
      const first = fleet.start(place, KVNODE_COMMAND);
      // Beside a release that can be its peer, the upgrade would complete only with the last node.
      await (version === OLDEST_PEER ? fleet.untilReady() : first.finished);
      for (const moment of momentsOf(first.stdout(), performance.now() - startedAtMs)) {
        await goBack();
        await moment(fleet.start(place, KVNODE_COMMAND));
      }
      await goBack();
      await fleet.restart(place, commandOf(version), { waits: false });
      await fleet.untilLevel(LEVELS[version]);
      await contents.check(fleet);
    },
    KILLS_MS,
  );
});

describe.if(isAvailable).each(["group", "cluster"] as const)("the first start of a %s", (kind) => {
  const UNCHECKED = '"msg":"upgrade.unchecked"';

  test("does not wait if all nodes answer", async () => {
    const fleet = fleetFor(kind, OLDEST_PEER);
    await fleet.startAll(KVNODE_COMMAND);
    await fleet.untilLevel(FEATURE_LEVEL_MAX);
    for (const place of fleet.places) {
      expect(fleet.processOf(place).stdout()).not.toContain(UNCHECKED);
    }
  });

  test.if(LONG_SUITE)("waits only briefly for a silent member", async () => {
    const fleet = fleetFor(kind, TOO_OLD);
    const contents = await Contents.writtenBy(TOO_OLD, fleet);
    const silent = fleet.replicas.at(-1) as Place;
    const others = fleet.without(silent);
    fleet.processOf(silent).kill("SIGSTOP");
    await Promise.all(others.places.map((place) => others.end(place, "SIGKILL")));
    await others.startAll(KVNODE_COMMAND);
    await others.untilLogged(new RegExp(`${silent.url}.*${UNCHECKED}`));
    await others.untilLevel(LEVELS[OLDEST_PEER]);
    await contents.check(others);
  });
});
