/** Waits for a new member to catch up, and reports its progress. */
import { constants } from "node:os";
import type { MemberList, MemberStatus } from "../../api/members.ts";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { stopSignals } from "../../base/stop-signals.ts";
import { count, duration, list } from "../../base/words.ts";
import { printNote } from "../output.ts";
import type { MemberClient } from "./member-client.ts";

const POLL_MS = 100;
const PROGRESS_MS = 1_000;
/** How often the progress is repeated while it does not change. */
const REMIND_MS = 10_000;

export interface CatchUp {
  readonly address: string;
  /** How long the member may make no progress. */
  readonly waitMs: number;
  /** Says how to resume or cancel. It has no period. */
  readonly advice: string;
}

/** `node4 (http://db4:5000)`. */
export function labelOf({ name, address }: Pick<MemberStatus, "name" | "address">): string {
  return name === null ? address : `${name} (${address})`;
}

/** Resolves with the list in which the member is up, and is no longer a learner. */
export async function awaitCatchUp(client: MemberClient, task: CatchUp): Promise<MemberList> {
  const interrupted = (signal: NodeJS.Signals) => {
    printNote(`kvnode: ${task.address} is still being added; ${task.advice}.`);
    process.exit(128 + constants.signals[signal]);
  };
  for (const signal of stopSignals()) process.on(signal, interrupted);
  try {
    return await follow(client, task);
  } finally {
    for (const signal of stopSignals()) process.off(signal, interrupted);
  }
}

async function follow(client: MemberClient, task: CatchUp): Promise<MemberList> {
  const { address, waitMs, advice } = task;
  const unfinished = (why: string) => new CommandError(`${why}; ${advice}.`, EXIT.indeterminate);
  let reported = { text: "", atMs: performance.now() };
  let last = { member: undefined as MemberStatus | undefined, progressAtMs: performance.now() };
  for (;;) {
    const listed = await client.list().catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      printNote(error.message);
      throw unfinished(`The progress of ${address} is unknown`);
    });
    const member = listed.members.find((each) => each.address === address);
    if (member === undefined || member.leaving) {
      throw new CommandError(`${address} was removed before it had caught up.`, EXIT.no);
    }
    const isAdded = member.role !== "learner" && listed.changing !== address;
    if (isAdded && member.state === "up") return listed;
    const nowMs = performance.now();
    last = { member, progressAtMs: hasAdvanced(member, last.member) ? nowMs : last.progressAtMs };
    const text = `${labelOf(member)} ${stateOf(member, listed)}`;
    if (nowMs - last.progressAtMs >= waitMs) {
      throw unfinished(`${text}, and has made no progress for ${duration(waitMs)}`);
    }
    if (nowMs - reported.atMs >= (text === reported.text ? REMIND_MS : PROGRESS_MS)) {
      printNote(text === reported.text ? `${text}, without progress; ${advice}.` : `${text}.`);
      reported = { text, atMs: nowMs };
    }
    await Bun.sleep(POLL_MS);
  }
}

function hasAdvanced(now: MemberStatus, before: MemberStatus | undefined): boolean {
  return now.state === "catching up" && (now.progress ?? 0) > (before?.progress ?? 0);
}

function stateOf({ state, progress, lagEntries }: MemberStatus, { members }: MemberList): string {
  if (state === "catching up") {
    const behind = lagEntries ? `, ${count(lagEntries, "write")} behind` : "";
    return `is catching up: ${Math.floor(100 * (progress ?? 0))}%${behind}`;
  }
  if (state !== "up") return "is not connected to the leader";
  const down = members.filter((each) => each.role === "voter" && each.state !== "up");
  const awaited = down.length === 0 ? "the write quorum" : list(down.map(labelOf));
  return `has caught up and is waiting for ${awaited}`;
}
