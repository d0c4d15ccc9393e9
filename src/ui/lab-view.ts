/** Renders the Quorum and Latency card on a leader's page. Its logic is in lab.ts. */

import { votingFollowers } from "../api/quorum-risk.ts";
import { duration } from "../base/words.ts";
import { type Lab, network } from "./lab.ts";
import { latencyChart } from "./latency-chart.ts";
import { answerArea, button, card, field, table } from "./old-parts.ts";
import { quantile, toRuns } from "./samples.ts";
import type { NodeStatus } from "./status/node-status.ts";
import { h, type TreeElement } from "./tree.ts";

/** Presets for the simulated network delay. */
const NETWORKS = [
  ["0ms", "0ms", "no delay"],
  ["0.1ms", "1ms", "0.1–1 ms, same data center"],
  ["1ms", "10ms", "1–10 ms, same region"],
  ["10ms", "100ms", "10–100 ms, intercontinental"],
] as const;

/** Shows the controls for the quorum and the delay, and the resulting write latency. */
export function labCard(lab: Lab, status: NodeStatus, width: number): TreeElement {
  return card(
    "Quorum and Latency",
    { class: "lab" },
    h("div", { class: "knobs" }, quorumControl(status), networkControl(status)),
    h(
      "div",
      { class: "buttons" },
      button("burst", "Write 40 times", { class: "strong", disabled: lab.busy }),
      button("sweep", "Try every quorum", {
        disabled: lab.busy || votingFollowers(status).length === 0,
      }),
      lab.busy
        ? button("stop", "Stop", { key: "stop" })
        : button("forget", "Clear", { key: "forget", disabled: lab.samples.length === 0 }),
    ),
    answerArea("lab-answer", lab.note),
    h("div", { class: "chart-room", "data-measure": true }, latencyChart(lab.samples, width)),
    lab.samples.length > 0 && runTable(lab),
    h(
      "p",
      { class: "hint" },
      "A write returns once k followers confirm it. A lower k is faster, but fewer replicas " +
        "have the data. Latency is measured at the leader, from request to response. Writes " +
        "from other clients appear as one dot per refresh. The buttons write the key " +
        "lab/latency.",
    ),
  );
}

function quorumControl(status: NodeStatus): TreeElement {
  const { writeQuorum } = status;
  const followers = votingFollowers(status);
  const choices = Array.from({ length: followers.length + 1 }, (_, quorum) => quorum);
  return h(
    "fieldset",
    { class: "quorum" },
    h("legend", {}, "Followers that must confirm a write (k)"),
    h(
      "div",
      { class: "segments" },
      choices.map((quorum) =>
        button("turn", `${quorum}`, {
          ...{ key: quorum, class: false, "data-quorum": quorum },
          "aria-pressed": `${quorum === writeQuorum}`,
        }),
      ),
    ),
  );
}

function networkControl({ minDelay, maxDelay }: NodeStatus): TreeElement {
  return h(
    "fieldset",
    { class: "network" },
    h("legend", {}, `Simulated network: ${network(minDelay, maxDelay)}`),
    h(
      "div",
      { class: "segments" },
      NETWORKS.map(([min, max, name]) =>
        button("turn", name, {
          ...{ class: false, "data-min-delay": min, "data-max-delay": max },
          "aria-pressed": `${min === minDelay && max === maxDelay}`,
        }),
      ),
    ),
    h(
      "details",
      {},
      h("summary", {}, "Custom delay"),
      h(
        "form",
        { "data-do": "turn", class: "pair", autocomplete: "off", novalidate: true },
        field("min-delay", "From", delayInput("min-delay", "minDelay", "0.1ms")),
        field("max-delay", "To", delayInput("max-delay", "maxDelay", "1ms")),
        h("button", { class: "plain" }, "Set"),
      ),
    ),
  );
}

function delayInput(id: string, name: string, value: string): TreeElement {
  return h("input", { id, name, type: "text", value, spellcheck: "false" });
}

function runTable({ samples }: Lab): TreeElement {
  const rows = toRuns(samples)
    .slice(-8)
    .map(({ required, network: delay, ms, writes }) =>
      h(
        "tr",
        {},
        h("th", { scope: "row" }, required),
        h("td", {}, delay),
        h("td", {}, writes.toLocaleString("en")),
        h("td", {}, duration(quantile(ms, 0.5))),
        h("td", {}, duration(quantile(ms, 0.95))),
      ),
    );
  const headings = ["Quorum", "Network", "Writes", "Median", "p95"];
  return table({ class: "runs" }, h("caption", {}, "Latency by run"), headings, rows);
}
