/** Renders the live list of changes. Its state is in changes.ts. */
import { clockTime, count } from "../base/words.ts";
import { type Change, type ChangeRow, type Changes, ROWS_MAX } from "./changes.ts";
import { shorten, timeLeft } from "./keys.ts";
import { button, card, field } from "./old-parts.ts";
import { h, type TreeElement } from "./tree.ts";

const HEADINGS = ["Time", "Key", "Value", "TTL", "Version"];

/** The newest changes, with a filter and a pause button. `refusal` explains a rejected watch. */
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
        "Prefix",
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
        { class: "changes", tabindex: "0", role: "group", "aria-label": "Changes, newest first" },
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
      h(
        "p",
        { class: "hint" },
        `Showing the newest ${ROWS_MAX} of ${count(changes.count, "change")}.`,
      ),
  );
}

function stateOf({ paused, connected, catchingUp }: Changes): string {
  if (paused) return "Paused. Changes made in the meantime appear when you resume.";
  if (connected && catchingUp) return "Catching up. Missed writes may be shown merged.";
  return connected ? "Writes appear here as they commit." : "Not connected. Retrying …";
}

/** Rows are immutable, so each is rendered only once. */
const made = new WeakMap<ChangeRow, TreeElement>();

function rowsOf(row: ChangeRow): TreeElement {
  const known = made.get(row) ?? group(row);
  made.set(row, known);
  return known;
}

/** Renders the changes of one write or batch as one `tbody`. */
function group({ number, at, changes, count: all }: ChangeRow): TreeElement {
  const [first] = changes;
  const time = at === undefined ? "earlier" : clockTime(at);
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
  const connected =
    value === undefined
      ? h("span", { class: "removed" }, "deleted")
      : h("code", {}, shorten(value, 200));
  return [
    h("th", { class: "change-key", scope: "row", title: shorten(key, 1_000) }, shorten(key, 200)),
    h("td", { class: "change-value", title: value && shorten(value, 1_000) }, connected),
    h("td", { class: "change-ttl" }, ttl === undefined ? "" : timeLeft(ttl)),
  ];
}
