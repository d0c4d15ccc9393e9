/** The inputs of the editor. */
import { useLayoutEffect, useRef } from "preact/hooks";
import { Field } from "../parts/form.tsx";
import type { Draft } from "./drafts.ts";
import { describeValue, type Typed, takeValue } from "./typed.ts";

interface FieldsProps {
  readonly draft: Draft;
  readonly asksForKey: boolean;
  /** The label of the value. */
  readonly label: string;
  onChange(draft: Draft): void;
}

const TYPES: Readonly<Record<Typed["as"], string>> = {
  auto: "JSON or string",
  string: "String",
  json: "JSON",
  bytes: "Bytes (hex)",
};

/** Longer input is checked only when it is saved, not at every keystroke. */
const CHECKED_MAX = 100_000;

const VERBATIM = { autocomplete: "off", autocapitalize: "none", spellcheck: false } as const;

export function EditorFields({ draft, asksForKey, label, onChange }: FieldsProps) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const first = element.current?.querySelector<HTMLInputElement>("input, textarea");
    if (first?.tagName === "TEXTAREA") first.setSelectionRange(0, 0);
    first?.focus();
  }, []);
  const bound = (name: "key" | "text" | "ttl" | "as") => ({
    value: draft[name],
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      onChange({ ...draft, [name]: currentTarget.value }),
  });
  const hasTtl = draft.original?.expiresAt !== undefined;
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
        <Field label="Type">
          <select {...bound("as")}>
            {Object.entries(TYPES).map(([as, name]) => (
              <option key={as} value={as}>
                {name}
              </option>
            ))}
          </select>
        </Field>
        <Field label="TTL (optional)">
          <input
            type="text"
            placeholder={hasTtl ? "unchanged" : "e.g. 30s or 12h"}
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
