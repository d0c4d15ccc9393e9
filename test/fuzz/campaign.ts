/** One kind of fuzzing: what it sends, what it checks, and what it counts. */
import * as fc from "fast-check";
import { runProperty } from "../support/runner/for-all.ts";
import type { Arena } from "./arena.ts";

/** A property of a running arena. */
export interface Campaign {
  readonly name: string;
  readonly arbitrary: fc.Arbitrary<unknown>;
  /** Sends one case, and throws if an invariant is violated. */
  check(sent: unknown): Promise<void>;
}

/** Lets a campaign's definition keep the type of its cases. */
export function campaign<Case>(definition: {
  readonly name: string;
  readonly arbitrary: fc.Arbitrary<Case>;
  check(sent: Case): Promise<void>;
}): Campaign {
  const { name, arbitrary, check } = definition;
  return { name, arbitrary, check: (sent) => check(sent as Case) };
}

/** Counts what a campaign has sent, and the results. */
export class Tally {
  readonly #onChange: () => void;
  readonly #outcomes = new Map<string, number>();
  #frames = 0;
  #requests = 0;

  constructor(onChange: () => void = () => {}) {
    this.#onChange = onChange;
  }

  get frames(): number {
    return this.#frames;
  }

  get requests(): number {
    return this.#requests;
  }

  /** The number of responses of each kind. */
  get outcomes(): ReadonlyMap<string, number> {
    return this.#outcomes;
  }

  frame(): void {
    this.#frames += 1;
    this.#onChange();
  }

  request(): void {
    this.#requests += 1;
    this.#onChange();
  }

  ended(how: string): void {
    this.#outcomes.set(how, (this.#outcomes.get(how) ?? 0) + 1);
  }
}

/** A finding, and how to reproduce it. */
export interface Failure {
  readonly campaign: string;
  readonly seed: number;
  readonly path: string;
  readonly message: string;
  /** The shrunk case. */
  readonly counterexample: string;
}

/** How many cases run between two checks of the amount sent. */
const CASES_A_ROUND = 50;

export interface CampaignLimits {
  readonly seed: number;
  /** True when enough was sent. */
  readonly enough: () => boolean;
  /** No new case starts after this `performance.now()`. */
  readonly deadlineMs: number;
  /** The time limit for shrinking. */
  readonly shrinkMsMax: number;
}

/** Runs a campaign until it has sent enough or its time is up. Returns the finding, if any. */
export async function runCampaign(
  { name, arbitrary, check }: Campaign,
  arena: Arena,
  limits: CampaignLimits,
): Promise<Failure | undefined> {
  let hurried = false;
  const property = fc.property(arbitrary, async (sent) => {
    const isLate = !hurried && performance.now() > limits.deadlineMs;
    // This ends the round between two cases, whereas the time limit abandons a running case.
    if (isLate) throw new fc.PreconditionFailure(true);
    await arena.revive();
    try {
      await check(sent);
    } catch (error) {
      arena.spoil();
      throw error;
    }
  });
  for (let round = 0; !limits.enough(); round++) {
    const leftMs = limits.deadlineMs - performance.now();
    // At least one case runs, even after the deadline.
    hurried = leftMs <= 0;
    if (hurried && round > 0) return undefined;
    const seed = (limits.seed + round) | 0;
    const result = await runProperty(property, {
      seed,
      numRuns: hurried ? 1 : CASES_A_ROUND,
      plugins: [fc.interruptAfterTimeLimit(Math.max(0, leftMs) + limits.shrinkMsMax)],
    });
    if (!result.failed || result.counterexample === null) continue;
    const { errorInstance } = result;
    return {
      campaign: name,
      seed,
      path: result.counterexamplePath ?? "",
      message: errorInstance instanceof Error ? errorInstance.message : String(errorInstance),
      counterexample: fc.stringify(result.counterexample),
    };
  }
  return undefined;
}
