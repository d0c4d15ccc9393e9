/** One write under the microscope, in words and as a waterfall. What it does: microscope.ts. */
import type { SeenWrite } from "../api/write-trace.ts";
import { count, duration } from "../base/words.ts";
import { network } from "./lab.ts";
import { answerArea, button, card } from "./parts.ts";
import { delayedCount, theoryMs } from "./placed-copies.ts";
import { h, type TreeElement } from "./tree.ts";
import { waterfall } from "./waterfall.ts";
import type { WriteTracePoller } from "./write-trace.ts";

/** The card at a leader. */
export function writeTraceCard(microscope: WriteTracePoller, width: number): TreeElement {
  const { seen, busy, note } = microscope;
  return card(
    "One Write under the Microscope",
    { class: "microscope" },
    h(
      "div",
      { class: "buttons" },
      button("look", "Write once", { class: "strong", disabled: busy }),
    ),
    answerArea("look-answer", note),
    seen === undefined
      ? h("p", { class: "quiet" }, "Write a key, here or anywhere, to see each copy of it.")
      : h("div", { key: "seen" }, told(seen), waterfall(seen, width), legend(seen)),
  );
}

function told(write: SeenWrite): TreeElement {
  const { key, version, required, answeredMs, minDelay, maxDelay } = write;
  const mean = theoryMs(write, required);
  return h(
    "p",
    { class: "told" },
    h(
      "strong",
      {},
      answeredMs === null ? "Not answered." : `Answered after ${duration(answeredMs)}.`,
    ),
    ` ${why(write)}`,
    mean !== undefined &&
      ` In theory the ${ordinal(required)} of ${delayedCount(write)} delays of ` +
        `${network(minDelay, maxDelay)} is ${duration(mean)} on average.`,
    h("span", { class: "quiet" }, ` Key ${key}, version ${version}.`),
  );
}

function why({ releasedBy, required, copies, answeredMs }: SeenWrite): string {
  const confirmed = copies.filter(({ confirmedMs }) => confirmedMs !== null).length;
  if (answeredMs === null) {
    return `${count(confirmed, "follower")} confirmed it so far, and ${required} must.`;
  }
  if (required === 0) return "It waited for no follower, only for the leader's own storage.";
  if (copies.some(({ node }) => node === releasedBy)) {
    const confirmations = count(required, "confirmation");
    return `It waited for ${confirmations}; the last of them was ${releasedBy}'s.`;
  }
  return `${count(required, "follower")} had confirmed it before the leader's own disk had it.`;
}

/** `1st`, `2nd`, `3rd`, `4th`; there are at most 30 followers. */
function ordinal(number: number): string {
  const ending = [11, 12, 13].includes(number) ? "th" : ["th", "st", "nd", "rd"][number % 10];
  return `${number}${ending ?? "th"}`;
}

function legend(write: SeenWrite): TreeElement {
  const delayed = delayedCount(write) > 0;
  const item = (part: string, text: string) => {
    return h("li", {}, h("span", { class: `key key-${part}`, "aria-hidden": "true" }), text);
  };
  return h(
    "div",
    {},
    h(
      "ul",
      { class: "legend" },
      item("delay", delayed ? "held back by the simulated network" : "still at the leader"),
      item("way", "on the way, there and back"),
      item("node", "taken in and stored"),
      delayed && item("theory", "where theory has it on average"),
    ),
    h(
      "p",
      { class: "hint" },
      "Times are the leader's, from the moment at which it took the write. When a copy arrived " +
        "is estimated: half of the link's round trip after it left. The first write after each " +
        "refresh is looked at, whoever makes it.",
    ),
  );
}
