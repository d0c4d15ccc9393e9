/** The parameters of the clients whose writes are forwarded. */
import { FORWARD_MARGIN_MS } from "#core/contracts/interfaces/forward-port.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform, pick } from "../draw.ts";

export interface ForwardedParameters {
  /** 0 disables them. */
  readonly clients: number;
  /** The mean pause between two bursts of one client. */
  readonly thinkMs: number;
  /** The probability that a call link breaks while a message is in flight on it. */
  readonly breakShare: number;
  /** How often several more writes start in one turn, so that they may be shared. */
  readonly turnsPerSecond: number;
  /** Replaces the nodes' 250 ms, which faults rarely leave. With 0, slow writes are shared too. */
  readonly shareAfterMs: number;
  /** Whether the run has the phase of flapping.ts. Calls then have the timeout of real nodes. */
  readonly flaps?: boolean;
}

export function drawForwarded(seed: number): ForwardedParameters {
  const random = createStream(seed, "forwarded parameters");
  const clients = chance(random, 0.6) ? 0 : between(random, 1, 3);
  return {
    clients,
    thinkMs: logUniform(random, 30, 300),
    breakShare: pick(random, [0, 0.05, 0.2]),
    turnsPerSecond: pick(random, [0, 4, 4, 10, 10]),
    shareAfterMs: pick(random, [0, 10, 0, 0, 0]),
    flaps: clients > 0 && chance(random, 0.4),
  };
}

/** Undefined in the other runs, whose calls time out earlier or later than those of real nodes. */
export function realCallTimeoutOf(run: {
  readonly forwarded: ForwardedParameters;
  readonly replicationTimeoutMs: number;
}): number | undefined {
  return run.forwarded.flaps ? run.replicationTimeoutMs + FORWARD_MARGIN_MS : undefined;
}
