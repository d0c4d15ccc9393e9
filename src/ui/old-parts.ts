/** Small components that several views share. */
import { explain, type Failure, type Reply } from "./net/reply.ts";
import { type Child, h, type TreeElement } from "./tree.ts";

/** Short feedback on a user action. */
export interface Note {
  readonly tone: "ok" | "busy" | Failure["kind"];
  readonly title: string;
  readonly sentence: string;
}

/** Explains why a request failed. */
export function failureNote(reply: Reply, { isWrite }: { readonly isWrite: boolean }): Note {
  const { kind, title, sentence } = explain(reply, { isWrite });
  return { tone: kind, title: `${title}.`, sentence };
}

/** A section with a heading. */
export function card(
  title: string,
  attributes: Readonly<Record<string, string | undefined>>,
  ...children: readonly Child[]
): TreeElement {
  const id = `${title.toLowerCase().replace(/[^a-z]+/g, "-")}-title`;
  return h(
    "section",
    { ...attributes, class: `card ${attributes.class ?? ""}`.trim(), "aria-labelledby": id },
    h("h2", { id }, title),
    children,
  );
}

/** A labeled control. The control must have the given `id`. */
export function field(id: string, label: string, control: TreeElement, hint?: Child): TreeElement {
  return h("div", { class: "field" }, h("label", { for: id }, label), control, hint);
}

export interface Choice {
  readonly value: string;
  readonly label: string;
}

/** A drop-down. `chosen` only sets the initial selection. */
export function select(options: {
  readonly id: string;
  readonly name: string;
  readonly choices: readonly Choice[];
  readonly chosen?: string;
  /** The ID of the element that explains the choices. */
  readonly describedBy?: string;
}): TreeElement {
  const { id, name, choices, chosen, describedBy } = options;
  return h(
    "select",
    { id, name, "aria-describedby": describedBy },
    choices.map(({ value, label }) =>
      h("option", { key: value, value, selected: value === chosen }, label),
    ),
  );
}

/** A button that triggers the action `name`; see `data-do` in run.ts. */
export function button(
  name: string,
  text: string,
  more: Readonly<Record<string, string | number | boolean>> = {},
): TreeElement {
  return h("button", { type: "button", class: "plain", "data-do": name, ...more }, text);
}

/** A table with a heading for each column. */
export function table(
  attributes: Readonly<Record<string, string>>,
  caption: Child,
  headings: readonly string[],
  rows: readonly TreeElement[],
): TreeElement {
  const cells = headings.map((name) => h("th", { scope: "col" }, name));
  const head = h("thead", {}, h("tr", {}, cells));
  return h("table", attributes, caption, head, h("tbody", {}, rows));
}

/**
 * The area for an action's result. It is always rendered so that screen readers announce changes.
 */
export function answerArea(key: string, note: Note | undefined, ...more: readonly Child[]) {
  return h(
    "div",
    { key, class: "answer", role: "status", "aria-live": "polite" },
    note !== undefined &&
      h(
        "p",
        { class: `note note-${note.tone}` },
        h("strong", {}, note.title),
        note.sentence !== "" && ` ${note.sentence}`,
      ),
    more,
  );
}

/** A colored status badge. The text must be clear without the color. */
export function pill(tone: "ok" | "warn" | "bad" | "quiet", text: string): TreeElement {
  return h("span", { class: `pill pill-${tone}` }, text);
}
