/** Deletes a prefix after a confirmation that states how many keys it has now. */
import { useState } from "preact/hooks";
import { count, size } from "../../../base/words.ts";
import { useConfirm } from "../parts/confirm.tsx";
import { failureNote, type Note } from "../parts/note.tsx";
import type { Usage } from "./level.ts";
import { prefixQuery } from "./paths.ts";
import { usePlace } from "./place.ts";
import { shorten } from "./wording.ts";

/** Counting or deleting millions of keys takes longer than other requests may. */
const TIMEOUT_MS = 600_000;

export function useDeletePrefix(): [Note | undefined, (prefix: string) => Promise<void>] {
  const { ask, database, writes, tree } = usePlace();
  const confirm = useConfirm();
  const [note, setNote] = useState<Note>();

  async function remove(prefix: string): Promise<Note | undefined> {
    const named = `“${shorten(prefix, 60)}”`;
    const query = prefixQuery(prefix);
    const signal = () => AbortSignal.timeout(TIMEOUT_MS);
    setNote({ tone: "busy", title: "Counting the keys …", sentence: "" });
    const counted = await ask({ path: `${writes}/usage?${query}`, signal: signal() });
    if (!counted.ok) return failureNote(counted);
    const { keys, bytes } = counted.body as unknown as Usage;
    if (keys === 0) {
      return { tone: "ok", title: "Nothing to delete.", sentence: `No key starts with ${named}.` };
    }
    setNote(undefined);
    const where = database === 0 ? "" : ` in database ${database}`;
    const all = count(keys, "key");
    const wanted = await confirm({
      title: `Delete ${all}?`,
      text:
        `Every key${where} that starts with ${named} (${size(bytes)}) will be deleted ` +
        "permanently.",
      yes: `Delete ${all}`,
    });
    if (!wanted) return undefined;
    setNote({ tone: "busy", title: `Deleting ${all} …`, sentence: "" });
    const reply = await ask({ method: "DELETE", path: `${writes}/kv?${query}`, signal: signal() });
    tree.reload(prefix);
    if (!reply.ok) return failureNote(reply, { isWrite: true });
    const deleted = count(Number(reply.body.deleted), "key");
    return { tone: "ok", title: `Deleted ${deleted}`, sentence: `under ${named}.` };
  }

  return [
    note,
    async (prefix) => (note?.tone === "busy" ? undefined : setNote(await remove(prefix))),
  ];
}
