/** The parameters of a run in which an archive follows the group. */
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform, pick } from "../draw.ts";

export interface ArchiveParameters {
  /** Divides the buffers of the stream, so that a stalled reader overflows them. */
  readonly shrink: number;
  /** How often the reader stalls, and how often it loses its connection or restarts. */
  readonly stallsPerSecond: number;
  readonly breaksPerSecond: number;
  /** The time after which a new base is due. */
  readonly baseAfterMs: number;
  /** The mean pause between two bursts of the archive's own client. */
  readonly thinkMs: number;
  readonly flushShare: number;
}

/** The fraction of the runs with fixed members that have a single node instead. */
const SINGLE = 0.3;

interface Drawn {
  readonly seed: number;
  readonly rates: Readonly<Record<string, number>>;
  readonly membership?: unknown;
  readonly losesWrites?: boolean;
}

/** Adds an archive to the parameters of a run without a schedule. */
export function withArchive<Parameters extends Drawn>(drawn: Parameters): Parameters {
  const random = createStream(drawn.seed, "archive parameters");
  const rate = () => (chance(random, 0.3) ? 0 : logUniform(random, 0.2, 3));
  const archive = {
    shrink: pick(random, [1, 100, 1_000, 4_000]),
    stallsPerSecond: rate(),
    breaksPerSecond: rate(),
    thinkMs: logUniform(random, 40, 300),
    flushShare: pick(random, [0, 0.01, 0.05]),
    baseAfterMs: pick(random, [2_000, 6_000, Number.POSITIVE_INFINITY]),
  };
  // Frequent faults leave no leader to follow.
  const calm = pick(random, [1, 0.3, 0.1]);
  const rates = Object.entries(drawn.rates).map(([name, rate]) => [name, rate * calm]);
  const mayBeSingle = drawn.membership === undefined && !drawn.losesWrites;
  const single = { nodes: 1, writeQuorum: 0, oldSlots: [], priorities: undefined };
  const size = mayBeSingle && chance(random, SINGLE) ? single : {};
  return { ...drawn, ...size, rates: Object.fromEntries(rates), archive };
}
