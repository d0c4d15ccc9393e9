/**
 * Plans the runs. Their order is shuffled so that drift in machine speed favors no quorum.
 *
 * With a time limit, a slow machine gets shorter runs and fewer of them, and a fast one more.
 */
import type { Random } from "#base/random.ts";
import { shuffled } from "../runner/shuffled.ts";
import { longDelaySetting, type Series, type Setting } from "./results.ts";
import { meanLatencyMs } from "./theory.ts";

interface Run {
  readonly quorum: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** The run ends after this time, even if it has not reached its count. */
  readonly seconds: number;
  /** Used only to estimate the remaining time. */
  readonly expectedMs: number;
}

/** One run of writes. The warm-up is not recorded. */
export interface WriteStep extends Run {
  readonly kind: "writes";
  readonly series: Series | "warm-up";
  readonly repeat: number;
  readonly clients: number;
  readonly writes: number;
}

/** One run of stale reads. */
export interface ReadStep extends Run {
  readonly kind: "reads";
  readonly reads: number;
}

export type Step = WriteStep | ReadStep;

/** The JIT compiler needs this many writes to optimize a node fully. */
const WARM_UP = { writesMax: 300_000, clients: 20 };
/** The load at which kvnode is also compared with other systems. */
const NO_DELAY = { clients: 20, quorum: 3, repeats: 3 };
export const LONG_DELAY_REPEATS_MAX = 5;
/** The share of the time limit by which each part ends. The rest is for writing the report. */
const ENDS = { warmUp: 0.1, main: 0.58, longDelay: 0.84, reads: 0.93, noDelay: 0.97 };
/** A part that starts late still measures something. */
const PART_SECONDS_MIN = 0.5;
/** Runs are short enough that this many rounds fit, since fewer say little about the noise. */
const ROUNDS_MIN = 5;
/** Roughly what the nodes and the load generator add to the simulated delay. */
const OVERHEAD_MS = 0.3;
const NO_DELAY_WRITES_PER_MS = 30;

/** The steps in execution order. Each is planned when the previous one has ended. */
export function* planSteps(
  setting: Setting,
  random: Random,
  elapsedSeconds: () => number,
): Generator<Step> {
  const { quorums, repeats, writes } = setting;
  const secondsFor = (part: keyof typeof ENDS) =>
    Math.max(PART_SECONDS_MIN, ENDS[part] * setting.seconds - elapsedSeconds());

  /** Only whole rounds are run, so that every quorum gets the same number of runs. */
  function* rounds(part: keyof typeof ENDS, most: number, round: (repeat: number) => Step[]) {
    const startedAt = elapsedSeconds();
    for (let repeat = 1; repeat <= most; repeat++) {
      yield* shuffled(round(repeat), random);
      if ((elapsedSeconds() - startedAt) / repeat > secondsFor(part)) return;
    }
  }

  yield writeStep(
    { ...setting, clients: WARM_UP.clients, writes: Math.min(writes * 30, WARM_UP.writesMax) },
    { series: "warm-up", quorum: Math.max(...quorums), repeat: 1, seconds: secondsFor("warmUp") },
  );

  // A round has one and a half runs per quorum, and some time goes to the checks between them.
  const seconds = secondsFor("main") / ROUNDS_MIN / quorums.length / 1.75;
  const alone = { ...setting, clients: 1, writes: Math.ceil(writes / setting.clients) };
  yield* rounds("main", repeats, (repeat) =>
    quorums.flatMap((quorum) => [
      writeStep(setting, { series: "quorum", quorum, repeat, seconds }),
      ...(setting.clients > 1
        ? [writeStep(alone, { series: "one-client", quorum, repeat, seconds: seconds / 2 })]
        : []),
    ]),
  );

  const long = longDelaySetting(setting);
  const longRepeats = long.maxDelayMs === 0 ? 0 : Math.min(repeats, LONG_DELAY_REPEATS_MAX);
  yield* rounds("longDelay", longRepeats, (repeat) =>
    quorums.map((quorum) =>
      writeStep(long, { series: "long-delay", quorum, repeat, seconds: Infinity }),
    ),
  );

  if (setting.staleReads > 0 && setting.followers > 0) {
    const each = secondsFor("reads") / quorums.length;
    yield* shuffled(quorums, random).map((quorum) => readStep(setting, quorum, each));
  }

  // Without the delay, a run needs more writes to last equally long.
  const still = { ...setting, ...NO_DELAY, writes: writes * 10, minDelayMs: 0, maxDelayMs: 0 };
  const quorum = Math.min(NO_DELAY.quorum, setting.followers);
  const stillRepeats = Math.min(NO_DELAY.repeats, repeats);
  const each = secondsFor("noDelay") / stillRepeats;
  for (let repeat = 1; repeat <= stillRepeats; repeat++) {
    const step = writeStep(still, { series: "no-delay", quorum, repeat, seconds: each });
    yield { ...step, expectedMs: step.writes / NO_DELAY_WRITES_PER_MS };
  }
}

function writeStep(
  setting: Setting,
  run: Pick<WriteStep, "series" | "quorum" | "repeat" | "seconds">,
): WriteStep {
  const { minDelayMs, maxDelayMs, clients, writes } = setting;
  const eachMs = meanLatencyMs(setting, run.quorum) + OVERHEAD_MS;
  // The last write may need the longest delay to reach all followers.
  const expectedMs = (writes * eachMs) / clients + maxDelayMs;
  return { kind: "writes", minDelayMs, maxDelayMs, clients, writes, expectedMs, ...run };
}

function readStep(setting: Setting, quorum: number, seconds: number): ReadStep {
  const { minDelayMs, maxDelayMs, staleReads: reads } = setting;
  const expectedMs = reads * 2 * (maxDelayMs + OVERHEAD_MS);
  return { kind: "reads", quorum, minDelayMs, maxDelayMs, reads, seconds, expectedMs };
}
