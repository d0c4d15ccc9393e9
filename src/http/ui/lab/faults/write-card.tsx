/** Writes a key at a node. It also selects the key whose value each node shows. */
import { useState } from "preact/hooks";
import { count } from "../../../../base/words.ts";
import { ask } from "../../net/browser.ts";
import type { Reply } from "../../net/requests.ts";
import { Button, Field, Form } from "../../parts/controls.tsx";
import { Card } from "../../parts/layout.tsx";
import { Answer, failureNote, type Note } from "../../parts/note.tsx";
import { type LabState, writableNodes } from "./lab-state.ts";

interface WriteProps {
  readonly state: LabState;
  readonly watched: string;
  onWatch(key: string): void;
  onWriting(isWriting: boolean): void;
  refresh(): Promise<void>;
}

const NO_LEADER: Note = {
  tone: "refused",
  title: "No node accepts writes.",
  sentence: "Start a stopped node, or promote one.",
};

export function WriteCard({ state, watched, onWatch, onWriting, refresh }: WriteProps) {
  const [note, setNote] = useState<Note>();
  const [chosen, setChosen] = useState<string>();
  const writable = writableNodes(state);
  const node = (writable.find(({ name }) => name === chosen) ?? state.leader ?? writable[0])?.name;
  const write = async (value: string | undefined) => {
    if (node === undefined) return setNote(NO_LEADER);
    setNote({ tone: "busy", title: `Waiting for ${node} …`, sentence: "" });
    onWriting(true);
    const body = JSON.stringify({ node, key: watched, value });
    setNote(noteOf(await ask({ method: "POST", path: "/lab/write", body }), state));
    await refresh();
    onWriting(false);
  };
  const target = writable.length > 1 && (
    <label class="faults-choice">
      Send to
      <select value={node} onChange={({ currentTarget }) => setChosen(currentTarget.value)}>
        {writable.map(({ name }) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </label>
  );
  return (
    <Card title="Write a key" actions={target}>
      <Form class="faults-write" onSubmit={({ value }) => write(value)}>
        <Field label="Key">
          <input
            required
            autocomplete="off"
            value={watched}
            onInput={({ currentTarget }) => onWatch(currentTarget.value)}
          />
        </Field>
        <Field label="Value">
          <input name="value" autocomplete="off" defaultValue="hello" />
        </Field>
        <Button look="strong">Write</Button>
      </Form>
      {note === undefined && (
        <p class="hint faults-invitation">
          Each node shows its own value of this key. Write it, then kill a node or cut a link, and
          write another value.
        </p>
      )}
      <Answer note={note} />
    </Card>
  );
}

function noteOf(reply: Reply, { partitioned }: LabState): Note {
  if (!reply.ok) return failureNote(reply, { isWrite: true });
  const { acks, required, version } = reply.body;
  const others = count(Number(acks), partitioned ? "other replica" : "follower");
  const sentence = `Version ${version}. Confirmed by ${others} (${required} required).`;
  return { tone: "ok", title: `Written in ${Math.round(reply.ms)} ms.`, sentence };
}
