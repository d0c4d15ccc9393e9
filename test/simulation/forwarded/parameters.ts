/** The parameters of the clients whose writes are forwarded. */
import { between, chance, createStream, logUniform, pick } from "../../../src/simulation/draw.ts";

export interface ForwardedParameters {
  /** 0 disables them. */
  readonly clients: number;
  /** The mean pause between two bursts of one client. */
  readonly thinkMs: number;
  /** The probability that a call link breaks while a message is in flight on it. */
  readonly breakShare: number;
}

export function drawForwarded(seed: number): ForwardedParameters {
  const random = createStream(seed, "forwarded parameters");
  return {
    clients: chance(random, 0.6) ? 0 : between(random, 1, 3),
    thinkMs: logUniform(random, 30, 300),
    breakShare: pick(random, [0, 0.05, 0.2]),
  };
}
