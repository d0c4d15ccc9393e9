/** Runs an administrative request after a confirmation, and keeps its result for display. */
import { useState } from "preact/hooks";
import { ask } from "../net/browser.ts";
import { type ApiRequest, failureNote, type Note, type Reply } from "../net/requests.ts";
import { type Question, useConfirm } from "../parts/confirm.tsx";
import { useOverview } from "../shell/contexts.ts";

/**
 * The request timeout. It is long, because removing a member waits for a handover and several
 * commits.
 */
const TIMEOUT_MS = 60_000;

export interface AdminAction {
  readonly question?: Question | undefined;
  readonly call: ApiRequest;
  /** What to show while the request runs, and when it has succeeded. */
  readonly busy: string;
  readonly done: string;
  /** What to show instead of `done` if the response says that nothing has changed. */
  readonly unchanged?: string;
}

/** `run` resolves to undefined if the user cancels. */
export function useAdmin() {
  const confirm = useConfirm();
  const { refresh } = useOverview();
  const [note, setNote] = useState<Note>();
  async function run(action: AdminAction): Promise<Reply | undefined> {
    const { question, call, busy, done, unchanged = done } = action;
    if (question !== undefined && !(await confirm(question))) return undefined;
    setNote({ tone: "busy", title: busy, sentence: "" });
    const reply = await ask({ ...call, signal: AbortSignal.timeout(TIMEOUT_MS) });
    const title = reply.body.changed === false ? unchanged : done;
    setNote(reply.ok ? { tone: "ok", title, sentence: "" } : failureNote(reply));
    await refresh();
    return reply;
  }
  return { note, run, isBusy: note?.tone === "busy" };
}
