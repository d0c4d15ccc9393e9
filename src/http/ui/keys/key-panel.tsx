/** One key: its value, version and TTL, and the actions on it. */

import { Button } from "../parts/button.tsx";
import { Answer, type Note } from "../parts/note.tsx";
import { emptyDraft, useDraft } from "./drafts.ts";
import { Editor } from "./editor.tsx";
import type { Entry } from "./entry.ts";
import { Facts } from "./facts.tsx";
import { MembersView } from "./members-view.tsx";
import { Panel } from "./panel.tsx";
import { ReadSource } from "./read-source.tsx";
import { typedOf } from "./typed.ts";
import { useKey } from "./use-key.ts";
import { ValueView } from "./value-view.tsx";

const TOO_LARGE: Note = {
  tone: "failed",
  title: "This value is too large to edit here.",
  sentence: "Download it, and write it back with kvnode put.",
};

export function KeyPanel({ name }: { readonly name: string }) {
  const { read, reload, note, setNote, written, remove, setTtl } = useKey(name);
  const [draft, setDraft] = useDraft(name);
  const entry = read?.entry;
  const isCollection = entry?.value.type === "collection";
  const edit = (original: Entry) => {
    const typed = typedOf(original.value);
    setNote(typed ? undefined : TOO_LARGE);
    setDraft(typed && { ...typed, key: name, original, ttl: "" });
  };
  const create = () => {
    setNote(undefined);
    setDraft(emptyDraft(name));
  };
  const actions = draft === undefined && entry && (
    <>
      <Button small needs="write" disabled={isCollection} onClick={() => edit(entry)}>
        Edit
      </Button>
      <Button small look="danger" needs="write" onClick={remove}>
        Delete …
      </Button>
    </>
  );
  return (
    <Panel label="Key" title={<span class="keys-title">{name}</span>} actions={actions}>
      {entry && <Facts name={name} entry={entry} onSetTtl={setTtl} />}
      {draft ? (
        <Editor
          draft={draft}
          latest={entry}
          onChange={setDraft}
          onCancel={() => setDraft(undefined)}
          onTakeTheirs={async (theirs) => {
            await reload(theirs?.version);
            setDraft(undefined);
          }}
          onSaved={(reply) => {
            setDraft(undefined);
            return written("Saved.", reply);
          }}
        />
      ) : entry?.value.type === "collection" ? (
        <>
          <p class="hint">Only Redis commands can change a collection or its TTL.</p>
          <MembersView key={entry.value.kind} name={name} version={entry.version} />
        </>
      ) : entry ? (
        <ValueView value={entry.value} label="Value" />
      ) : entry === null ? (
        <div class="keys-empty">
          <p>There is no such key.</p>
          <Button small needs="write" onClick={create}>
            Create it
          </Button>
        </div>
      ) : (
        read === undefined && <p class="keys-empty">Loading …</p>
      )}
      <Answer note={note} />
      {draft === undefined && read && <ReadSource name={name} read={read} />}
    </Panel>
  );
}
