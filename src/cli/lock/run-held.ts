/** Runs a command under a lock that has been acquired, and releases the lock afterwards. */
import { EXIT } from "../../base/exit-code.ts";
import type { Guard } from "../guard/guard.ts";
import { GRACE_MS } from "../guard/messages.ts";
import { printNote, showKey } from "../output.ts";
import { type HeldLock, LATE, type Loss } from "./held-lock.ts";

/** How long background processes may outlive the command; `tee` may still be writing. */
const LEFTOVER_MS = 1_000;

/** The command's exit code, or that of a lost lock. Throws if the command does not start. */
export async function runHeld(
  words: readonly string[],
  { guard, held, name }: { readonly guard: Guard; readonly held: HeldLock; readonly name: string },
): Promise<number> {
  const lock = `The lock ${showKey(name)}`;
  let isLost = false;
  const lose = ({ reason, isGone }: Loss) => {
    if (isLost) return;
    isLost = true;
    void guard.stop({ graceMs: isGone ? GRACE_MS : held.leftMs });
    printNote(`kvnode: ${lock} was lost (${reason}); terminating the command.`);
  };
  const onTerminate = () => {
    if (!isLost)
      printNote("kvnode: Terminating the processes that the command left in the background.");
  };
  guard.onExpired = () => lose(LATE);
  const setDeadline = () => guard.setDeadline(held.deadline);
  setDeadline();
  const { lease } = held;
  lease.onRenewed = setDeadline;
  lease.lost.addEventListener("abort", () => lose(lease.lost.reason));

  let code: number;
  let released: boolean | undefined;
  try {
    const variables = { KVNODE_LOCK_TOKEN: held.version };
    code = await guard.run(words, { variables, isLast: true });
  } finally {
    // The lock is renewed until the last process has gone.
    await guard.stop({ delayMs: LEFTOVER_MS, onTerminate });
    lease.stop();
    if (!isLost) released = await held.release();
  }
  if (isLost) return EXIT.indeterminate;
  if (released === undefined) {
    printNote(`${lock} stays held until it expires: no node is reachable or accepts the token.`);
  }
  if (released !== false) return code;
  printNote(
    `kvnode: ${lock} was lost before the command exited; another process may have held it.`,
  );
  return EXIT.indeterminate;
}
