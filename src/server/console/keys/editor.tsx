/** Edits a value, saves it on condition of its version, and resolves a conflict. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { failureNote, type Note, type Reply } from "../net/requests.ts";
import { Button, Denied, Field, Form, Select } from "../parts/controls.tsx";
import { Answer } from "../parts/note.tsx";
import { type Entry, saveKey } from "./entry.ts";
import { problemOfKey } from "./paths.ts";
import { type Draft, usePlace } from "./place.ts";
import { describeValue, type Typed, takeValue } from "./typed.ts";
import { ValueView } from "./value-view.tsx";

interface EditorProps {
  readonly draft: Draft;
  readonly asksForKey?: boolean;
  /** What the key holds now, as far as the page knows. */
  readonly latest?: Entry | null | undefined;
  onChange(draft: Draft): void;
  onSaved(reply: Reply): unknown;
  onCancel(): void;
  onTakeTheirs(theirs: Entry | null): unknown;
}

const SAVING: Note = { tone: "busy", title: "Saving …", sentence: "" };

export function Editor(props: EditorProps) {
  const { draft, latest, onCancel, onTakeTheirs } = props;
  const { note, conflict, save } = useSave(props);
  const isBusy = note === SAVING;
  const replaced = conflict ? conflict.theirs : draft.original;
  const submit = () => save(replaced);
  return (
    // With a conflict, Enter in a field must not overwrite the other value.
    <Form class="keys-editor" onSubmit={() => conflict || submit()}>
      <div class={conflict?.theirs ? "keys-sides keys-both" : "keys-sides"}>
        <EditorFields {...props} replaced={replaced} label={conflict ? "Yours" : "Value"} />
        {conflict?.theirs && (
          <div class="keys-theirs">
            <p class="hint">Theirs, version {conflict.theirs.version}</p>
            <ValueView value={conflict.theirs.value} label="Theirs" />
          </div>
        )}
      </div>
      <Answer
        note={note ?? (conflict ? conflictNote(draft, conflict.theirs) : news(draft, latest))}
      />
      {conflict ? (
        <div key="conflict" class="buttons">
          <Button onClick={() => onTakeTheirs(conflict.theirs)}>
            {conflict.theirs ? "Take theirs" : "Discard mine"}
          </Button>
          <Button look="danger" disabled={isBusy} onClick={submit}>
            {conflict.theirs ? "Overwrite" : "Create again"}
          </Button>
        </div>
      ) : (
        <div key="usual" class="buttons">
          <Button look="strong" needs="write" disabled={isBusy}>
            Save
          </Button>
          <Button onClick={onCancel}>Cancel</Button>
        </div>
      )}
      <Denied needs="write" />
    </Form>
  );
}

function useSave({ draft, onSaved }: EditorProps) {
  const { ask, writes } = usePlace();
  const [note, setNote] = useState<Note>();
  // A complaint about the input no longer applies once the user changes it.
  useLayoutEffect(() => setNote((last) => (last?.tone === "failed" ? undefined : last)), [draft]);
  const [found, setFound] = useState<{ key: string; theirs: Entry | null }>();

  async function save(replaced: Entry | null): Promise<void> {
    const { key, ttl, original } = draft;
    const value = takeValue(draft, original?.value);
    const problem = problemOfKey(key) ?? ("problem" in value ? value.problem : undefined);
    if (problem !== undefined || "problem" in value) {
      return setNote({ tone: "failed", title: "Not sent.", sentence: problem ?? "" });
    }
    setNote(SAVING);
    const version = replaced?.version ?? null;
    const saved = await saveKey(ask, writes, { key, value, version, ttl: ttl.trim() });
    if (saved.outcome === "conflict") {
      setFound({ key, theirs: saved.theirs });
      setNote(undefined);
    } else if (saved.outcome === "not sent") {
      setNote({ ...failureNote(saved.reply), title: "Not saved." });
    } else if (saved.reply.ok) {
      await onSaved(saved.reply);
    } else {
      setNote(failureNote(saved.reply, { isWrite: true }));
    }
  }

  return { note, conflict: found?.key === draft.key ? found : undefined, save };
}

function conflictNote({ original, ttl }: Draft, theirs: Entry | null): Note {
  const what = original === null ? "This key already exists." : whatHappened(theirs);
  const losesTtl =
    original?.expiresAt !== undefined && theirs?.expiresAt === undefined && ttl.trim() === "";
  const warning = losesTtl ? " Its TTL is gone: enter one, or your value will never expire." : "";
  return { tone: "refused", title: "Conflict.", sentence: `${what} Nothing was saved.${warning}` };
}

function news({ original }: Draft, latest: Entry | null | undefined): Note | undefined {
  if (latest === undefined || latest?.version === original?.version) return undefined;
  const sentence = "Your text is kept, and Save lets you choose.";
  return { tone: "uncertain", title: whatHappened(latest), sentence };
}

function whatHappened(now: Entry | null): string {
  return `The key ${now === null ? "was deleted or expired" : "changed"} while you were editing.`;
}

const TYPES = [
  ["auto", "JSON or string"],
  ["string", "String"],
  ["json", "JSON"],
  ["bytes", "Bytes (hex)"],
] as const;

/** Longer input is checked only when it is saved, not at every keystroke. */
const CHECKED_MAX = 100_000;

const VERBATIM = { autocomplete: "off", autocapitalize: "none", spellcheck: false } as const;

interface FieldsProps extends EditorProps {
  /** The label of the value's text area. */
  readonly label: string;
  /** The entry that a save would replace, and whose TTL it would keep. */
  readonly replaced: Entry | null;
}

function EditorFields({ draft, asksForKey, label, replaced, onChange }: FieldsProps) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const first = element.current?.querySelector<HTMLInputElement>("input, textarea");
    if (first?.tagName === "TEXTAREA") first.setSelectionRange(0, 0);
    first?.focus();
  }, []);
  const bound = (name: "key" | "text" | "ttl") => ({
    value: draft[name],
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      onChange({ ...draft, [name]: currentTarget.value }),
  });
  const hasTtl = replaced?.expiresAt !== undefined;
  return (
    <div class="keys-fields" ref={element}>
      {asksForKey && (
        <Field label="Key">
          <input type="text" placeholder="user/42" {...VERBATIM} {...bound("key")} />
        </Field>
      )}
      <Field label={label}>
        <textarea
          aria-label={label}
          aria-describedby="keys-taken"
          {...VERBATIM}
          {...bound("text")}
        />
      </Field>
      <p id="keys-taken" class="hint">
        {hintOf(draft)}
      </p>
      <div class="pair">
        <Select
          label="Type"
          class="field"
          value={draft.as}
          options={TYPES}
          onChange={(as) => onChange({ ...draft, as })}
        />
        <Field label="TTL (optional)">
          <input
            type="text"
            placeholder={hasTtl ? "unchanged" : "none (e.g. 30s or 3d)"}
            {...VERBATIM}
            {...bound("ttl")}
          />
        </Field>
      </div>
    </div>
  );
}

function hintOf(typed: Typed): string {
  if (typed.text === "" && typed.as === "auto")
    return "7, true and {…} are JSON; hello is a string.";
  if (typed.text.length > CHECKED_MAX) return "The value is checked when you save it.";
  const value = takeValue(typed);
  return "problem" in value ? value.problem : `Stored as ${describeValue(value)}.`;
}
