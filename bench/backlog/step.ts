/** What the libraries' scenarios have in common. */

export interface Step {
  readonly name: string;
  readonly ms: number;
  /** What the application observed, and what it should have. */
  readonly seen: unknown;
  readonly expected: unknown;
}

/** Runs against an empty store on this port, with a backlog of this many jobs. */
export type Scenario = (port: number, jobs: number) => AsyncIterable<Step>;

export async function step(name: string, expected: unknown, run: () => unknown): Promise<Step> {
  const startedAt = performance.now();
  const seen = await run();
  return { name, ms: performance.now() - startedAt, seen, expected };
}
