/** The budgets of a process, which both protocols use, and the share that each one draws on. */
import type { ProcessClock } from "../scheduling/process-clock.ts";
import { Budget, type Share } from "./budget.ts";
import { memorySharesOf, type ShareSettings } from "./shares.ts";

export type Budgets = ReturnType<typeof createBudgets>;

export function createBudgets(settings: ShareSettings, { longWork }: ProcessClock) {
  const shares = memorySharesOf(settings);
  const input: Share = { bytes: shares.input, budgets: [] };
  const replies: Share = { bytes: shares.replies, budgets: [] };
  const messages: Share = { bytes: shares.messages, budgets: [] };
  // No client can send or read during a long command.
  const of = (share: Share, bytesMax = share.bytes) =>
    new Budget(share, bytesMax, longWork.ownClock);
  return {
    commands: of(input, settings.pendingBytes),
    bodies: of(input, settings.pendingBytes),
    readAhead: of(input),
    calls: of(input),
    replies: of(replies),
    watches: of(replies),
    // With one budget, a client's watch could wait for room that its own sources hold.
    watchSources: of(replies),
    backups: of(replies, replies.bytes / 4),
    deliveries: of(messages),
    events: of(messages),
    subscriptions: of(messages),
    backlogs: of(messages),
    tracking: of(messages, messages.bytes / 2),
  };
}
