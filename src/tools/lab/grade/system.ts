/** What the checks need of the system under test, and its form for one that already runs. */
import { attempt } from "#base/attempt.ts";
import { CommandError, EXIT, UsageError } from "#base/exit-code.ts";
import { parseNodes } from "../../cli/options/client-options.ts";
import { commandInjectorOf, type FaultCommands, fill, run } from "../prove/injectors.ts";
import type { Node } from "./exchange.ts";
import type { Findings } from "./findings.ts";

/** The flags. Durations are in ms. */
export type GradeOptions = FaultCommands &
  Partial<Record<"leader" | "followers" | "write" | "read" | "restart" | "report", string>> &
  Partial<Record<"quorumVariable" | "delayVariables" | "delayUnit", string>> &
  Partial<{ quorum: number; delay: number; timeLimit: number; json: boolean }> &
  Readonly<{ timeout: number; wait: number; playground: string }>;

/** `undo` runs at the end, however the command ends. */
type Lifetime = { readonly signal: AbortSignal; readonly undo: AsyncDisposableStack };
export type Context = Lifetime & { readonly options: GradeOptions; readonly findings: Findings };

export interface System {
  readonly leader: Node;
  readonly followers: readonly Node[];
  readonly quorums: readonly number[];
  readonly faults: readonly string[];
  /** The longest replication delay. */
  readonly delayMs: number;
  /** While it is "unknown", the nodes start with a delay of 1 to 2, which reveals it. */
  delayUnit?: string;
  start(quorum: number, signal: AbortSignal): Promise<void>;
  act(node: Node, action: keyof FaultCommands): Promise<unknown>;
  logOf?(node: Node): Promise<string>;
}

export const untestable = (reason: string) => new CommandError(reason, EXIT.unreachable);

/** The quorums that reveal the most come first, in case time runs out. */
export const quorumsFor = (followers: number, first = 3) =>
  [...new Set([first, 3, 1, 5, 2, 4])].filter((quorum) => quorum <= followers);

export function runningSystem({ options, findings, undo }: Context): System {
  const { quorum, restart, delay: delayMs = 1_000 } = options;
  const urls = attempt(() => parseNodes(`${options.leader},${options.followers ?? ""}`)) ?? [];
  const nodes = urls.map((address, at) => ({ id: at ? `follower${at}` : "leader", address }));
  const [leader, ...followers] = nodes;
  if (!leader || !quorum || quorum > followers.length || new Set(urls).size < urls.length) {
    const flags = "--leader URL, --quorum K, and --followers URL,… with at least K different URLs";
    throw new UsageError(`A running system needs ${flags}. For services, name the folder too.`);
  }
  if (restart?.includes("{quorum}") === false) throw new UsageError("Put {quorum} in --restart.");
  const faults = commandInjectorOf(options)?.faults ?? [];
  findings.assume(`A write needs ${quorum} of ${followers.length} followers (--quorum).`);
  findings.assume(`Each send is delayed by 0 to ${delayMs} ms (--delay).`);
  let current = quorum;
  const start = async (next: number) => {
    if (restart === undefined || next === current) return;
    current = next;
    await run(restart.replaceAll("{quorum}", String(next)));
  };
  undo.defer(() => start(quorum).catch((error) => void findings.notes.push(error.message)));
  const quorums = restart === undefined ? [quorum] : quorumsFor(followers.length, quorum);
  const act: System["act"] = async (node, action) => run(fill(options[action] ?? "", node));
  return { leader, followers, quorums, faults, delayMs, start, act };
}
