/** The open key, the writes to it, and the note on the last of them. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type ApiRequest, failureNote, type Note, type Reply } from "../net/requests.ts";
import { useConfirm } from "../parts/confirm.tsx";
import { useSession } from "../shell/contexts.ts";
import { confirmedText, type Read, readKey, toApiTtl } from "./entry.ts";
import { labelOfKey, pathOfKey } from "./paths.ts";
import { created, usePlace } from "./place.ts";
import { Refresher } from "./refresher.ts";
import { shorten } from "./values.ts";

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
  const { read, reload } = useEntry(key, first && versionOf(first));

  async function written(title: string, reply: Reply): Promise<void> {
    setNote(reply.ok ? confirmed(title, reply) : failureNote(reply, { isWrite: true }));
    tree.reload(key);
    await reload(reply.ok ? versionOf(reply) : undefined);
  }

  async function send(title: string, call: Omit<ApiRequest, "path">): Promise<boolean> {
    setNote(WAITING);
    // Only an admin may send a PATCH to a node by name.
    const base = call.method === "PATCH" ? session.writes : writes;
    const reply = await ask({ ...call, path: pathOfKey(base, key) });
    void written(reply.body.existed === false ? "Nothing to delete." : title, reply);
    return reply.ok;
  }

  async function remove(): Promise<void> {
    const title = `Delete ${shorten(labelOfKey(key), 60)}?`;
    const text = "The key and its value will be removed from every replica.";
    if (await confirm({ title, text, yes: "Delete" })) await send("Deleted.", { method: "DELETE" });
  }

  const setTtl = (ttl: string | null) =>
    send(ttl === null ? "TTL removed." : "TTL set.", {
      method: "PATCH",
      body: JSON.stringify({ ttl: ttl && toApiTtl(ttl) }),
      headers: { prefer: "return=minimal" },
    });

  return { read, reload, note, setNote, written, remove, setTtl };
}

function versionOf({ body }: Reply): string | undefined {
  return typeof body.version === "string" ? body.version : undefined;
}

/**
 * Returns the last read, whose entry stays while later reads fail, and a function that reads again.
 * `written` is the version of the user's own write, which a follower must not be behind.
 */
function useEntry(key: string, written: string | undefined) {
  const { ask, reads, level, changes, isLive } = usePlace();
  const [read, setRead] = useState<Read>();
  const atLeast = useRef(written);
  const refresher = useMemo(() => {
    async function run(signal: AbortSignal) {
      const version = level === "local" ? atLeast.current : undefined;
      const query = version === undefined ? `level=${level}` : `atleast=${version}`;
      const { reply, entry } = await readKey(ask, reads, key, query);
      if (signal.aborted) return;
      atLeast.current = undefined;
      setRead((last) => ({ reply, entry: entry === undefined ? last?.entry : entry }));
      return reply;
    }
    return new Refresher({ run, isLive });
  }, [ask, key, reads, level, isLive]);

  useLayoutEffect(() => {
    void refresher.now();
    const unsubscribe = changes.subscribe((changed) => {
      if (changed === undefined || changed === key) refresher.soon();
    });
    return () => {
      unsubscribe();
      refresher.stop();
    };
  }, [refresher, changes, key]);

  const reload = (version: string | undefined) => {
    atLeast.current = version;
    return refresher.now();
  };
  return { read, reload };
}
