/** A whole run: load and faults for a time, then everything mended, read once more and removed. */
import { CommandError } from "../../base/exit-code.ts";
import { randomId, systemRandom } from "../../base/random.ts";
import { pause } from "../../cli/pause.ts";
import { checkLinearizable, type Verdict } from "../../linearizability/check.ts";
import type { Operation } from "../../linearizability/history.ts";
import { type Hand, type Incident, makeFaults, untilWhole } from "./faults.ts";
import { Load } from "./load.ts";
import { removeKeys } from "./remove-keys.ts";
import type { TestedNodes } from "./tested-nodes.ts";

export interface Trial {
  readonly nodes: readonly string[];
  readonly history: readonly Operation[];
  /** In the order in which they began. */
  readonly incidents: readonly Incident[];
  /** When load and faults began and ended, on the clock of the history. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly verdict: Verdict;
  /** What could not be done, such as mending a node: sentences for people. */
  readonly problems: readonly string[];
}

export interface TrialOptions {
  readonly nodes: TestedNodes;
  readonly forMs: number;
  /** Of each call. */
  readonly timeoutMs: number;
  /** Undefined: no faults. */
  readonly hand: Hand | undefined;
  readonly onIncident: (incident: Incident, sinceMs: number) => void;
}

const KEYS = 8;
/** How much longer than the run the values live where nobody removes them. */
const TTL_MORE_MS = 600_000;

/** Ends early when the signal comes, and mends and removes everything all the same. */
export async function runTrial(options: TrialOptions, signal: AbortSignal): Promise<Trial> {
  const { nodes, forMs, timeoutMs, hand } = options;
  const prefix = `kvnode-prove/${randomId(systemRandom)}/`;
  const keys = Array.from({ length: KEYS }, (_, index) => `${prefix}${index + 1}`);
  const ttlMs = forMs + TTL_MORE_MS;
  const load = new Load({ nodes, keys, ttlMs, timeoutMs, random: systemRandom });
  const problems: string[] = [];
  const incidents: Incident[] = [];
  const fromMs = performance.now();
  const onIncident = (incident: Incident) => {
    incidents.push(incident);
    options.onIncident(incident, incident.fromMs - fromMs);
  };
  const ended = new AbortController();
  const note = (error: unknown) => {
    ended.abort();
    if (!(error instanceof CommandError)) throw error;
    problems.push(error.message);
  };
  const faults =
    hand === undefined
      ? undefined
      : makeFaults({ nodes, hand, random: systemRandom, onIncident }, ended.signal).catch(note);
  const loaded = load.run(ended.signal);
  await pause(forMs, AbortSignal.any([signal, ended.signal]));
  ended.abort();
  const untilMs = performance.now();
  await Promise.all([loaded, faults]);
  if (hand !== undefined && problems.length === 0) await untilWhole(nodes).catch(note);
  await load.readAll();
  const left = await removeKeys(nodes, keys);
  if (left.length > 0) {
    problems.push(`Keys that begin with ${prefix} are still there; they go by themselves.`);
  }
  const { history } = load;
  const verdict = checkLinearizable(history);
  const names = nodes.all.map(({ id }) => id);
  return { nodes: names, history, incidents, fromMs, untilMs, verdict, problems };
}
