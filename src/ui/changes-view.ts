/** Changes as they come: how they look. What is heard: changes.ts. */
import { clockTime, count } from "../base/words.ts";
import { type Change, type ChangeRow, type Changes, ROWS_MAX } from "./changes.ts";
import { shorten, timeLeft } from "./keys.ts";
import { button, card, field } from "./parts.ts";
import { h, type TreeElement } from "./tree.ts";

const HEADINGS = ["Time", "Key", "Value", "Time left", "Version"];

/** The newest changes, a filter, and a way to hold them still; `refusal` is why none come. */
export function changesCard(changes: Changes, refusal?: string): TreeElement {
  const { rows, paused } = changes;
  const prefix = { id: "changes-prefix", name: "prefix", type: "text", autocapitalize: "none" };
  return card(
    "Changes",
    {},
    h(
      "form",
      { "data-do": "filter-changes", autocomplete: "off" },
      field(
        "changes-prefix",
        "Begin with",
        h(
          "div",
          { class: "joined changes-form" },
          h("input", { ...prefix, spellcheck: "false", "data-input": "filter-changes" }),
          button("pause-changes", paused ? "Resume" : "Pause", {
            class: "plain pause",
            "aria-label": `${paused ? "Resume" : "Pause"} changes`,
          }),
        ),
      ),
    ),
    h("p", { key: "state", class: "hint" }, refusal ?? stateOf(changes)),
    rows.length > 0 &&
      h(
        "div",
        { class: "changes", tabindex: "0", role: "group", "aria-label": "The newest first" },
        h(
          "table",
          {},
          h(
            "thead",
            {},
            h(
              "tr",
              {},
              HEADINGS.map((name) => h("th", { scope: "col" }, name)),
            ),
          ),
          rows.map(rowsOf),
        ),
      ),
    changes.count > ROWS_MAX &&
      h("p", { class: "hint" }, `The newest ${ROWS_MAX} of ${count(changes.count, "change")}.`),
  );
}

function stateOf({ paused, stands, catchingUp }: Changes): string {
  if (paused) return "Paused: what changes meanwhile comes when you resume.";
  if (stands && catchingUp) return "Catching up: missed writes may be shown merged.";
  return stands
    ? "Each write stands here as it is committed."
    : "Not connected; it is tried again.";
}

/** A row is made once: what stands in it does not change. */
const made = new WeakMap<ChangeRow, TreeElement>();

function rowsOf(row: ChangeRow): TreeElement {
  const known = made.get(row) ?? group(row);
  made.set(row, known);
  return known;
}

/** What was written together stands together. */
function group({ number, at, changes, count: all }: ChangeRow): TreeElement {
  const [first] = changes;
  const time = at === undefined ? "before" : clockTime(at);
  if (first === undefined) {
    const missing = "Some changes are missing here.";
    return h("tbody", { key: number }, h("tr", {}, h("td", { colspan: "5" }, missing)));
  }
  const left = all - changes.length;
  const span = changes.length + (left > 0 ? 1 : 0);
  const begin = h(
    "td",
    { class: "change-time", rowspan: span },
    time,
    all > 1 && h("span", {}, " batch"),
  );
  const end = h("td", { class: "change-version", rowspan: span }, first.version);
  return h(
    "tbody",
    { key: number },
    changes.map((change, index) =>
      h("tr", {}, index === 0 && begin, cellsOf(change), index === 0 && end),
    ),
    left > 0 && h("tr", {}, h("td", { colspan: "3", class: "change-more" }, `and ${left} more`)),
  );
}

function cellsOf({ key, value, ttl }: Change): TreeElement[] {
  const stands =
    value === undefined
      ? h("span", { class: "removed" }, "removed")
      : h("code", {}, shorten(value, 200));
  return [
    h("th", { class: "change-key", scope: "row", title: shorten(key, 1_000) }, shorten(key, 200)),
    h("td", { class: "change-value", title: value && shorten(value, 1_000) }, stands),
    h("td", { class: "change-ttl" }, ttl === undefined ? "" : timeLeft(ttl)),
  ];
}
