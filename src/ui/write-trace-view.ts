/** Renders the trace of one write as a summary and a waterfall. write-trace.ts fetches it. */
import type { SeenWrite } from "../api/write-trace.ts";
import { count, duration } from "../base/words.ts";
import { network } from "./lab.ts";
import { answerArea, button, card } from "./old-parts.ts";
import { delayedCount, theoryMs } from "./ranked-replicas.ts";
import { h, type TreeElement } from "./tree.ts";
import { waterfall } from "./waterfall.ts";
import type { WriteTracePoller } from "./write-trace.ts";

/** The card on a leader's page. */
export function writeTraceCard(tracer: WriteTracePoller, width: number): TreeElement {
  const { seen, busy, note } = tracer;
  return card(
    "Write Trace",
    { class: "write-trace" },
    h(
      "div",
      { class: "buttons" },
      button("look", "Write once", { class: "strong", disabled: busy }),
    ),
    answerArea("look-answer", note),
    seen === undefined
      ? h(
          "p",
          { class: "quiet" },
          "Write a key, here or from any client, to see how it reaches each follower.",
        )
      : h("div", { key: "seen" }, summary(seen), waterfall(seen, width), legend(seen)),
  );
}

function summary(write: SeenWrite): TreeElement {
  const { key, version, required, answeredMs, minDelay, maxDelay } = write;
  const mean = theoryMs(write, required);
  return h(
    "p",
    { class: "told" },
    h(
      "strong",
      {},
      answeredMs === null ? "Not acknowledged." : `Acknowledged after ${duration(answeredMs)}.`,
    ),
    ` ${why(write)}`,
    mean !== undefined &&
      ` In theory, the ${ordinal(required)} fastest of ${delayedCount(write)} delays of ` +
        `${network(minDelay, maxDelay)} averages ${duration(mean)}.`,
    h("span", { class: "quiet" }, ` Key ${key}, version ${version}.`),
  );
}

function why({ releasedBy, required, copies, answeredMs }: SeenWrite): string {
  const confirmed = copies.filter(({ confirmedMs }) => confirmedMs !== null).length;
  if (answeredMs === null) {
    return `Confirmed by ${count(confirmed, "follower")} so far (${required} required).`;
  }
  if (required === 0) return "It waited only for the leader's own storage, not for any follower.";
  if (copies.some(({ node }) => node === releasedBy)) {
    const confirmations = count(required, "confirmation");
    return `It waited for ${confirmations}, and the last came from ${releasedBy}.`;
  }
  return `${count(required, "follower")} confirmed it before the leader's own disk write ended.`;
}

/** `1st`, `2nd`, `3rd`, `4th`. Correct up to 30, the maximum number of followers. */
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
      item("delay", delayed ? "simulated delay" : "queued at the leader"),
      item("way", "network round trip"),
      item("node", "applying and storing"),
      delayed && item("theory", "theoretical mean"),
    ),
    h(
      "p",
      { class: "hint" },
      "Times are measured at the leader, from when it received the write. The arrival at a " +
        "follower is estimated as half of the link's round trip. The first write after each " +
        "refresh is traced, whichever client sends it.",
    ),
  );
}
