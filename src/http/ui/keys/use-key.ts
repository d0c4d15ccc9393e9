/** The open key, the writes to it, and the note on the last of them. */
import { useEffect, useState } from "preact/hooks";
import type { Call, Reply } from "../net/reply.ts";
import { useConfirm } from "../parts/confirm.tsx";
import { failureNote, type Note } from "../parts/note.tsx";
import { useSession } from "../shell/contexts.ts";
import { created } from "./drafts.ts";
import { pathOfKey } from "./paths.ts";
import { usePlace } from "./place.ts";
import { confirmedText } from "./save.ts";
import { useEntry } from "./use-entry.ts";
import { shorten } from "./wording.ts";

const WAITING: Note = { tone: "busy", title: "Waiting for the response …", sentence: "" };

export function useKey(key: string) {
  const { ask, writes, tree, partitioned } = usePlace();
  const session = useSession();
  const confirm = useConfirm();
  const confirmed = (title: string, reply: Reply): Note => {
    const sentence = reply.body.version ? confirmedText(reply, partitioned) : "";
    return { tone: "ok", title, sentence };
  };
  const first = created.get(key);
  useEffect(() => void created.delete(key), [key]);
  const [note, setNote] = useState(first && confirmed("Saved.", first));
  const [read, reload] = useEntry(key, first && versionOf(first));

  async function written(title: string, reply: Reply): Promise<void> {
    setNote(reply.ok ? confirmed(title, reply) : failureNote(reply, { isWrite: true }));
    tree.reload(key);
    await reload(reply.ok ? versionOf(reply) : undefined);
  }

  async function send(title: string, call: Omit<Call, "path">): Promise<boolean> {
    setNote(WAITING);
    // Only an admin may send a PATCH to a node by name.
    const base = call.method === "PATCH" ? session.writes : writes;
    const reply = await ask({ ...call, path: pathOfKey(base, key) });
    void written(reply.body.existed === false ? "Nothing to delete." : title, reply);
    return reply.ok;
  }

  async function remove(): Promise<void> {
    const title = `Delete ${shorten(key, 60)}?`;
    const text = "The key and its value will be removed from every replica.";
    if (await confirm({ title, text, yes: "Delete" })) await send("Deleted.", { method: "DELETE" });
  }

  const setTtl = (ttl: string | null) =>
    send(ttl === null ? "TTL removed." : "TTL set.", {
      method: "PATCH",
      body: JSON.stringify({ ttl }),
    });

  return { read, reload, note, setNote, written, remove, setTtl };
}

function versionOf({ body }: Reply): string | undefined {
  return typeof body.version === "string" ? body.version : undefined;
}
