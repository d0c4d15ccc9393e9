/**
 * One fault after the other, each within what is promised: the next one comes only when every node
 * is there and up to date again, and nothing is killed whose memory the promise can't spare.
 */
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { type Random, randomBelow } from "../../base/random.ts";
import { DeniedError } from "../../cli/call-errors.ts";
import { isDenial, refusal } from "../../cli/node-client.ts";
import { pause } from "../../cli/pause.ts";
import type { TestedNode, TestedNodes } from "./tested-nodes.ts";
import { missingOf, spares } from "./whole.ts";

/** What happened then, and what mends it. Only clients still reach an isolated node. */
const FAULTS = {
  kill: ["killed", "start"],
  freeze: ["frozen", "thaw"],
  isolate: ["isolated", "rejoin"],
} as const;

export type Fault = keyof typeof FAULTS;
export type Deed = Fault | (typeof FAULTS)[Fault][1];

/** Whatever can make faults and mend them. */
export interface Hand {
  /** At least one. */
  readonly faults: readonly Fault[];
  /** What can be broken beside the nodes that clients ask: the controller. */
  readonly others?: readonly TestedNode[];
  /** Before anything begins; throws CommandError where this node is out of its reach. */
  check(node: TestedNode): void;
  /** Resolves when it is done; throws CommandError where it can't be. */
  act(node: TestedNode, deed: Deed): Promise<void>;
}

/** Something that happened to a node. Times are in ms, on the clock of the history. */
export interface Incident {
  readonly node: string;
  readonly what: (typeof FAULTS)[Fault][0] | "promoted";
  readonly fromMs: number;
  /** When it was up to date again. */
  untilMs: number | undefined;
}

export interface FaultOptions {
  readonly nodes: TestedNodes;
  readonly hand: Hand;
  readonly random: Random;
  readonly onIncident: (incident: Incident) => void;
}

const CALM_MS = 1_000;
const FAULT_MS_LEAST = 1_000;
const FAULT_MS_MORE = 3_000;
const LOOK_EVERY_MS = 200;
const WHOLE_MS_MAX = 60_000;
const MEND_TRIES = 3;
const PROMOTE_MS = 10_000;

/** Makes faults until the signal comes, and mends them all; throws where it can't. */
export async function makeFaults(options: FaultOptions, signal: AbortSignal): Promise<void> {
  await pause(CALM_MS, signal);
  for (let number = 0; !signal.aborted; number += 1) {
    await makeFault(options, victimOf(options, number), signal);
    await pause(CALM_MS, signal);
  }
}

/** Every other time who leads: that is where most can go wrong. */
function victimOf({ nodes, hand, random }: FaultOptions, number: number): TestedNode {
  const { leader } = nodes;
  const all = [...nodes.all, ...(hand.others ?? [])];
  const any = all[randomBelow(random, all.length)] as TestedNode;
  return number % 2 === 0 ? (leader ?? any) : any;
}

async function makeFault(
  options: FaultOptions,
  node: TestedNode,
  signal: AbortSignal,
): Promise<void> {
  const { nodes, hand, random, onIncident } = options;
  const isSpared = await spares(nodes, node);
  const allowed = hand.faults.filter((fault) => fault !== "kill" || isSpared);
  const fault = allowed[randomBelow(random, allowed.length)];
  if (fault === undefined) {
    const why = "it keeps all in memory, and the write quorum has put it nowhere else";
    throw new CommandError(`${node.id} is not killed: ${why}.`, EXIT.no);
  }
  const led = nodes.leader === node;
  const [what, undo] = FAULTS[fault];
  const incident: Incident = { node: node.id, what, fromMs: performance.now(), untilMs: undefined };
  onIncident(incident);
  try {
    await hand.act(node, fault);
    if (led) await promoteAnother(options, node);
    await pause(FAULT_MS_LEAST + random.next() * FAULT_MS_MORE, signal);
  } finally {
    await mend(() => hand.act(node, undo));
    await untilWhole(nodes);
    incident.untilMs = performance.now();
  }
}

/** A group without a controller waits for a person, whose part this plays. */
async function promoteAnother({ nodes, onIncident }: FaultOptions, gone: TestedNode) {
  for (const node of nodes.all) {
    if (node === gone) continue;
    try {
      const client = node.client.within(PROMOTE_MS);
      const body = JSON.stringify({ force: false });
      const reply = await client.request({ method: "POST", path: "/admin/promote", body });
      if (isDenial(reply)) throw refusal(reply);
      if (!reply.ok) continue;
      nodes.leads(node);
      const atMs = performance.now();
      onIncident({ node: node.id, what: "promoted", fromMs: atMs, untilMs: atMs });
      return;
    } catch (error) {
      if (!(error instanceof CommandError) || error instanceof DeniedError) throw error;
    }
  }
}

async function mend(act: () => Promise<void>): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await act();
    } catch (error) {
      if (!(error instanceof CommandError) || tries === MEND_TRIES) throw error;
      await pause(CALM_MS);
    }
  }
}

/** Resolves when every node is there and up to date. */
export async function untilWhole(nodes: TestedNodes, patienceMs = WHOLE_MS_MAX): Promise<void> {
  const deadlineMs = performance.now() + patienceMs;
  for (;;) {
    const missing = await missingOf(nodes);
    if (missing === undefined) return;
    if (performance.now() > deadlineMs) throw new CommandError(missing, EXIT.no);
    await pause(LOOK_EVERY_MS);
  }
}
