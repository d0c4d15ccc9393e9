/** `npm run bench:micro`: the cost of each step of a write, for finding what to optimize. */

import { bench, do_not_optimize, group, run, summary } from "mitata";
import { silentLogger } from "#base/logging/log.ts";
import { systemRandom } from "#base/random.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { EntriesMessage } from "#core/contracts/protocol/messages.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { stableQuorum } from "#core/entries/group/quorum-entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { Watermark } from "#core/replication/follower/watermark.ts";
import { Leader } from "#core/replication/leader/leader.ts";
import { Node } from "#core/replication/node/node.ts";
import { createGroupService } from "#core/routing/group/service.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { PLAIN_SETTINGS } from "#playground/simulation/plain-settings.ts";
import { createApp } from "#server/http/app.ts";
import { decodeFrame, FrameEncoder } from "#server/transport/frames.ts";
import { MemoryNetwork } from "../../test/support/in-process/memory-network.ts";
import { benchCommits } from "./commits.ts";
import { measureDelayLine } from "./delay-line.ts";
import { benchStore } from "./store.ts";

const VALUE = JSON.stringify("x".repeat(100));
const KEYS = Array.from({ length: 100 }, (_, index) => `key-${index}`);

let sequence = 0;

function nextEntry(): Entry {
  sequence += 1;
  const key = KEYS[sequence % KEYS.length] as string;
  return { key, value: VALUE, epoch: 1, sequence };
}

function syncedLeader(followerCount: number, writeQuorum: number): Leader<(acks: number) => void> {
  const leader = new Leader<(acks: number) => void>({
    epoch: 1,
    replica: new Replica(),
    sequence: 0,
    inherited: 0,
    followerCount,
    quorum: stableQuorum(writeQuorum),
    pageBudget: 1,
  });
  for (let follower = 0; follower < followerCount; follower++) {
    const nothing = { watermark: 0, pagedTo: 0 };
    leader.joined(follower, { usable: false, synced: false, ...nothing });
    leader.nextPage(follower);
    leader.acknowledged(follower, { synced: true, ...nothing, above: [], round: 0 });
  }
  return leader;
}

function benchCore(): void {
  const replica = new Replica();
  bench("apply an entry to one of 100 keys", () => replica.apply(nextEntry()));
  const inOrder = new Watermark();
  let last = 0;
  bench("watermark, in order", () => inOrder.add(++last));
  const swapped = new Watermark();
  let pair = 0;
  bench("watermark, each pair swapped", () => {
    pair += 2;
    swapped.add(pair);
    swapped.add(pair - 1);
  });
  const follower = new Follower(() => new Replica());
  follower.takePage(1, { entries: [], from: 0, upTo: 0, reset: true, last: true, needs: 0 });
  let taken = 0;
  bench("follower applies and acknowledges an entry", () => {
    taken += 1;
    const entry = { key: KEYS[taken % KEYS.length] as string, value: VALUE, epoch: 1 };
    follower.takeEntries(1, [{ ...entry, sequence: taken }]);
    do_not_optimize(follower.takeAcknowledgement());
  });
}

function benchRace(): void {
  for (const writeQuorum of [1, 3, 5]) {
    const leader = syncedLeader(5, writeQuorum);
    bench(`quorum race, ${writeQuorum} of 5`, async () => {
      const race = Promise.withResolvers<number>();
      leader.accept([{ key: "key", value: VALUE }], 0, race.resolve);
      const watermark = leader.sequence;
      leader.persisted(watermark);
      for (let follower = 0; follower < 5; follower++) {
        const said = { synced: true, watermark, pagedTo: 0, above: [], round: 0 };
        for (const write of leader.acknowledged(follower, said)) {
          write.waiter?.(write.acks);
        }
      }
      await race.promise;
    });
  }
}

function benchFrames(): void {
  const encoder = new FrameEncoder();
  for (const count of [1, 16]) {
    const message: EntriesMessage = {
      type: "entries",
      group: 0,
      epoch: 1,
      commitWatermark: 0,
      entries: Array.from({ length: count }, nextEntry),
    };
    const frame = encoder.encode(message).slice();
    bench(`encode a frame of ${count} entries`, () => encoder.encode({ ...message }));
    bench(`decode a frame of ${count} entries`, () => do_not_optimize(decodeFrame(frame)));
  }
}

function benchRouting(service: KvService): void {
  const app = createApp({
    service,
    logger: silentLogger,
    maxValueBytes: 1024 * 1024,
    pendingBytes: 1024 * 1024,
    forwardTimeoutMs: 1_000,
    version: "0.0.0",
  });
  const body = `{"value":${VALUE}}`;
  const headers = { "content-length": String(body.length) };
  bench("PUT /kv/{key} at a node without followers", async () => {
    const request = new Request("http://127.0.0.1/kv/key", { method: "PUT", body, headers });
    do_not_optimize(await app.fetch(request));
  });
  bench("GET /kv/{key}", async () => {
    do_not_optimize(await app.fetch(new Request("http://127.0.0.1/kv/key")));
  });
  bench("GET of an unknown route", async () => {
    do_not_optimize(await app.fetch(new Request("http://127.0.0.1/nowhere")));
  });
}

/** A real leader with write quorum 0, which responds to a write at the end of the turn. */
function startLoneNode(): {
  readonly service: ReturnType<typeof createGroupService>;
  stop(): void;
} {
  const node = new Node({
    createEngine,
    settings: {
      ...PLAIN_SETTINGS,
      nodeId: "leader",
      address: "http://127.0.0.1:1",
      cluster: "bench",
      role: "leader",
      followers: [],
      writeQuorum: 0,
      minDelayMs: 0,
      maxDelayMs: 0,
      replicationTimeoutMs: 1_000,
      linkQueueBytes: 1024,
      pendingBytes: 1024 ** 2,
    },
    clock: systemClock,
    random: systemRandom,
    network: new MemoryNetwork(systemClock),
    storage: createMemoryStorage(),
    logger: silentLogger,
  });
  node.start();
  return { service: createGroupService(node), stop: () => node.stop() };
}

console.log(await measureDelayLine());

group("core", benchCore);
benchStore();
summary(() => group("quorum race", benchRace));
group("frames", benchFrames);
const lone = startLoneNode();
group("routing", () => benchRouting(lone.service));
const commits = benchCommits();
await run();
lone.stop();
commits.stop();
