/** The faults page, where the user injects faults into a local cluster and sees the effects. */
import { Confirmation } from "../confirmation.ts";
import { frame } from "../frame.ts";
import { Live } from "../live.ts";
import type { Reply } from "../net/reply.ts";
import { answerArea, button, card, failureNote, type Note } from "../old-parts.ts";
import type { Fields, Page, PageParts } from "../page.ts";
import { h, type Tree } from "../tree.ts";
import type { LabCard } from "./lab-card.ts";
import { headlineOf } from "./lab-headline.ts";
import { type LabState, NOTHING_KNOWN, toLabState } from "./lab-state.ts";
import { linksCard, TOOLS, type Tool } from "./links-view.ts";
import { nodesCard } from "./nodes-view.ts";
import { WriteCard } from "./write-card.ts";

export class LabPage implements Page {
  readonly live: Live;
  readonly #parts: PageParts;
  readonly #cards: readonly LabCard[];
  readonly #confirmation: Confirmation;
  readonly #busy = new Set<string>();
  #state: LabState = NOTHING_KNOWN;
  readonly #write: WriteCard;
  #tool = TOOLS[0] as Tool;
  #note: Note | undefined;

  constructor(parts: PageParts, cards: readonly LabCard[]) {
    const { redraw, now } = parts;
    this.#parts = parts;
    this.#cards = cards;
    this.#confirmation = new Confirmation(redraw);
    this.live = new Live({ refresh: () => this.refresh(), redraw, now });
    this.#write = new WriteCard({
      ...{ ask: parts.ask, redraw, state: () => this.#state },
      refresh: () => this.live.refreshNow(),
    });
  }

  async refresh(): Promise<boolean> {
    const path = `/lab/state?key=${encodeURIComponent(this.#write.key)}`;
    const reply = await this.#parts.ask({ path });
    if (reply.ok) this.#state = toLabState(reply.body);
    return reply.ok;
  }

  setHidden(hidden: boolean): void {
    this.live.setHidden(hidden);
  }

  async act(name: string, fields: Fields): Promise<void> {
    this.live.act(name, fields);
    this.#confirmation.act(name, fields);
    if (name === "deed") await this.#do(fields.node ?? "", fields.deed ?? "");
    if (name === "heal") await this.#heal();
    if (name === "link") await this.#toggleLink(fields.from ?? "", fields.to ?? "");
    if (name === "tool") {
      this.#tool = TOOLS[Number(fields.value)] ?? this.#tool;
      this.#parts.redraw();
    }
    await Promise.all([this.#write, ...this.#cards].map((one) => one.act(name, fields)));
  }

  title(): string {
    return "Fault injection – kvnode";
  }

  view(): readonly Tree[] {
    return frame({
      name: "lab",
      facts: ["inject faults into a local cluster"],
      headline: headlineOf(this.#state),
      whenUnresponsive: "kvnode cluster has exited and stopped its nodes.",
      live: this.live,
      confirmation: this.#confirmation,
      doing: [this.#write.view(), this.#healCard()],
      seeing: [
        nodesCard({ state: this.#state, key: this.#write.key, busy: this.#busy }),
        linksCard(this.#state, this.#tool, this.#write.key),
        ...this.#cards.map((one) => one.view()),
      ],
    });
  }

  #healCard(): Tree {
    const { nodes, links } = this.#state;
    const whole = links.length === 0 && nodes.every(({ state }) => state === "running");
    return card(
      "Repair",
      {},
      button("heal", "Repair all", { class: whole ? "plain" : "strong", disabled: whole }),
      h("p", { class: "hint" }, whole ? "All nodes are running and all links work." : ""),
      answerArea("answer", this.#note),
    );
  }

  async #do(node: string, deed: string): Promise<void> {
    this.#busy.add(node);
    await (deed === "promote"
      ? this.#ask("/lab/promote", { node })
      : this.#ask("/lab/node", { node, deed }));
    this.#busy.delete(node);
    await this.live.refreshNow();
  }

  /** Applies the selected fault to a link, or removes it if the link already has that fault. */
  async #toggleLink(from: string, to: string): Promise<void> {
    const { cut, delayMs, both } = this.#tool;
    const now = this.#state.links.find((one) => one.from === from && one.to === to);
    const heals = now?.cut === cut && now.delayMs === delayMs;
    const fault = heals ? { cut: false, delayMs: 0 } : { cut, delayMs };
    await this.#ask("/lab/link", { from, to, ...fault });
    if (both) await this.#ask("/lab/link", { from: to, to: from, ...fault });
    await this.live.refreshNow();
  }

  async #heal(): Promise<void> {
    await this.#ask("/lab/heal", {});
    await this.live.refreshNow();
  }

  async #ask(path: string, request: Readonly<Record<string, unknown>>): Promise<Reply> {
    this.#note = undefined;
    this.#parts.redraw();
    const reply = await this.#parts.ask({ method: "POST", path, body: JSON.stringify(request) });
    if (!reply.ok) this.#note = failureNote(reply, { isWrite: false });
    return reply;
  }
}
