/** What the scenarios get from the comparison. */
import type { Session } from "../../runner/session.ts";
import type { Values } from "./report.ts";
import type { Program, Server } from "./server.ts";

/** The run of one configuration on one disk. */
export interface Run {
  readonly session: Session;
  /** The baseline comes first. */
  readonly programs: readonly [Program, ...Program[]];
  readonly rounds: number;
  readonly seconds: number;
  readonly warmUpOperations: number;
  /** The size of the data, in percent. */
  readonly scale: number;
  start(program: Program, files?: string): Promise<Server>;
  record(at: { scenario: string; system: string; round: number }, values: Values): void;
}

export interface ExperimentRun extends Run {
  readonly expiryRate: number;
}

export async function startAll(run: Run, stack: AsyncDisposableStack): Promise<Server[]> {
  const servers: Server[] = [];
  for (const program of run.programs) servers.push(stack.use(await run.start(program)));
  return servers;
}

/** Reverses the order in every second round, so that a drift in speed affects all alike. */
export function* alternate<Each>(all: readonly Each[], rounds: number) {
  for (let round = 1; round <= rounds; round++) {
    for (const each of round % 2 === 1 ? all : all.toReversed()) yield [each, round] as const;
  }
}
