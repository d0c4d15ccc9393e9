/** The steps in which the wall clock moves. */
import { expect } from "bun:test";
import { between, chance, pick } from "../../simulation/draw.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { bulk, Wire } from "../wire.ts";
import { expectExpiryTimes, expectWritesDeleteExpired } from "./expiries.ts";
import type { Sequence } from "./sequence.ts";
import { infoAt } from "./servers.ts";
import { DAY_MS, HOUR_MS, START_MS } from "./setup.ts";
import { restart, type Step } from "./steps.ts";

const DISTANCES_MS = [300, 1_500, 60_000, 8 * HOUR_MS, 30 * DAY_MS, 400 * DAY_MS];
/** A write stores a reading of the wall clock if none was stored in the last 100 ms. */
const STORES_CLOCK_AFTER_MS = 150;

/** Draws a time that is not before 1970, and moves the wall clock there. */
export function moveClock(sequence: Sequence): void {
  const { random, keyspace, servers } = sequence;
  const { wallMs } = servers.clocks!;
  const expiries = keyspace.live.flatMap(({ expiry }) => expiry?.atMs ?? []);
  const distanceMs = pick(random, DISTANCES_MS);
  const targets = pick(random, [
    [wallMs + distanceMs],
    [Math.max(0, wallMs - distanceMs)],
    [Math.max(0, wallMs - distanceMs)],
    [0, Date.UTC(2100, 0)],
    expiries.length > 0 ? expiries : [START_MS],
  ]);
  moveClockTo(sequence, pick(random, targets));
}

function moveClockTo(sequence: Sequence, wallMs: number): void {
  sequence.note(`  the wall clock moves to ${new Date(wallMs).toISOString()}`);
  sequence.servers.clocks!.moveTo(wallMs);
}

/** A client waits meanwhile. Its timeout must not end, however far the clock moves. */
async function moveWhileRunning(sequence: Sequence, move: () => void): Promise<void> {
  const { redisPort } = sequence.drawNode("while a client waits");
  using waiting = new Wire(redisPort);
  using other = new Wire(redisPort);
  const popped = waiting.ask("BLPOP awaited 3000");
  await waitUntil(async () => (await infoAt(redisPort, "clients", "blocked_clients")) !== "0");
  move();
  await expectWritesDeleteExpired(sequence);
  await sequence.passTime();
  // After half of the moves, the next write stores the moved clock. A draw would change the seeds.
  if (sequence.steps.length % 2 === 1) await Bun.sleep(STORES_CLOCK_AFTER_MS);
  expect(await other.ask("RPUSH awaited it")).toBe(":1\r\n");
  expect(await popped, "the reply to BLPOP").toBe(`*2\r\n${bulk("awaited")}${bulk("it")}`);
}

/** The clock moves once or twice, and is often corrected afterward. */
async function disturbClock(sequence: Sequence): Promise<void> {
  const { random, servers, setup } = sequence;
  const { wallMs } = servers.clocks!;
  const moves = Array<() => void>(between(random, 1, 2)).fill(() => moveClock(sequence));
  if (chance(random, 1 / 2)) moves.push(() => moveClockTo(sequence, wallMs));
  for (const move of moves) {
    // A group takes much longer to restart.
    const isDown = chance(random, setup.isGroup ? 1 / 3 : 1 / 2);
    await (isDown ? restart(sequence, move) : moveWhileRunning(sequence, move));
  }
  const { id, redisPort } = sequence.drawNode("compare the expiry times");
  await expectExpiryTimes(sequence, { name: id, port: redisPort });
}

export const CLOCK_STEPS: Record<string, Step> = {
  "move the clock": { weight: 14, isPossible: ({ setup }) => setup.hasClock, run: disturbClock },
};
