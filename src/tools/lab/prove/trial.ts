/**
 * One complete run: applies load and faults, restores the nodes, then reads and deletes the keys.
 */
import { asFailure } from "../../cli/nodes/errors.ts";
import { pause } from "../../client/time.ts";
import { checkLinearizable, type Verdict } from "../linearizability/check.ts";
import type { Operation } from "../linearizability/history.ts";
import { type FaultInjector, type Incident, makeFaults, untilHealthy } from "./faults.ts";
import { Load, type LoadOptions } from "./load.ts";

export interface Trial {
  readonly nodes: readonly string[];
  readonly history: readonly Operation[];
  /** In order of their start. */
  readonly incidents: readonly Incident[];
  /** When load and faults started and ended, on the history's clock. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly verdict: Verdict;
  /** Messages about steps that failed, such as restoring a node. */
  readonly problems: readonly string[];
}

export interface TrialOptions extends LoadOptions {
  /** Undefined for a run without faults. */
  readonly injector: FaultInjector | undefined;
  readonly onIncident: (incident: Incident, sinceMs: number) => void;
}

/** Stops early if the signal aborts, but still restores the nodes and deletes the keys. */
export async function runTrial(options: TrialOptions, signal: AbortSignal): Promise<Trial> {
  const { nodes, forMs, injector } = options;
  const load = new Load(options);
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
    problems.push(asFailure(error).message);
  };
  const faults = injector && makeFaults({ nodes, injector, onIncident }, ended.signal).catch(note);
  const loaded = load.run(ended.signal);
  await pause(forMs, AbortSignal.any([signal, ended.signal]));
  ended.abort();
  const untilMs = performance.now();
  await Promise.all([loaded, faults]);
  if (injector !== undefined && problems.length === 0) await untilHealthy(nodes).catch(note);
  await load.readAll();
  if (!(await load.removeAll())) {
    problems.push(`Keys with the prefix ${load.prefix} could not be deleted. They will expire.`);
  }
  const { history } = load;
  const verdict = checkLinearizable(history);
  const names = nodes.all.map(({ id }) => id);
  return { nodes: names, history, incidents, fromMs, untilMs, verdict, problems };
}
