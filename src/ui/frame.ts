/** The layout that all pages share: the node's name, a headline and the refresh controls. */

import { duration } from "../base/words.ts";
import type { Headline } from "./cluster-headline.ts";
import type { Confirmation } from "./confirmation.ts";
import type { Live } from "./live.ts";
import { type Child, flatten, h, type Tree } from "./tree.ts";

export interface FrameOptions {
  /** The node's ID. */
  readonly name: string;
  /** Short descriptions shown next to the name, such as the role. */
  readonly facts: readonly string[];
  readonly headline: Headline;
  /** The sentence to show while the page's server does not respond. */
  readonly whenUnresponsive: string;
  readonly live: Live;
  readonly confirmation: Confirmation;
  /** The cards of the two columns: forms on the left, status on the right. */
  readonly doing: readonly Child[];
  readonly seeing: readonly Child[];
}

/** Renders the whole page. */
export function frame(options: FrameOptions): Tree[] {
  const { silentMs } = options.live;
  const headline: Headline =
    silentMs === undefined
      ? options.headline
      : {
          tone: "bad",
          title: `${options.name} is not responding.`,
          sentence: options.whenUnresponsive,
        };
  return flatten([
    h(
      "header",
      { class: "top" },
      h(
        "div",
        { class: "who" },
        h("h1", {}, "kvnode ", h("span", { class: "node" }, options.name)),
        h(
          "p",
          { class: "facts" },
          options.facts.map((fact) => h("span", {}, fact)),
          h("a", { href: "/stories" }, "Replication stories"),
        ),
      ),
      options.live.view(),
    ),
    h(
      "div",
      { class: `headline headline-${headline.tone}`, role: "status", "aria-live": "polite" },
      h("strong", {}, headline.title),
      headline.sentence !== "" && ` ${headline.sentence}`,
    ),
    silentMs !== undefined &&
      h("p", { key: "stale", class: "stale" }, `The data below is from ${duration(silentMs)} ago.`),
    h(
      "main",
      { class: silentMs === undefined ? "" : "is-stale" },
      h("div", { class: "doing" }, options.doing),
      h("div", { class: "seeing" }, options.seeing),
    ),
    options.confirmation.view(),
  ]);
}
