/** The card for writing a key. It also selects the key whose value each node shows. */
import { count } from "../../base/words.ts";
import { answerArea, card, failureNote, field, type Note, select } from "../old-parts.ts";
import type { Fields, PageParts } from "../page.ts";
import { h, type Tree } from "../tree.ts";
import type { LabCard } from "./lab-card.ts";
import { type LabState, leaderOf, type NodeView } from "./lab-state.ts";

const EACH_NODE = "Each node shows its own value for this key.";
const ANY_WORKER = "Any worker accepts the write and forwards it to the key's primary.";

export interface WriteCardOptions extends Pick<PageParts, "ask" | "redraw"> {
  readonly state: () => LabState;
  /** Reloads the values that the nodes hold. */
  readonly refresh: () => Promise<void>;
}

export class WriteCard implements LabCard {
  readonly #options: WriteCardOptions;
  #key = "greeting";
  #note: Note | undefined;

  constructor(options: WriteCardOptions) {
    this.#options = options;
  }

  /** The key whose values are shown. May be empty. */
  get key(): string {
    return this.#key;
  }

  async act(name: string, fields: Fields): Promise<void> {
    if (name === "look") {
      this.#key = fields.key ?? "";
      await this.#options.refresh();
    }
    if (name === "write") await this.#write(fields);
  }

  view(): Tree {
    const state = this.#options.state();
    const writable = writableNodes(state);
    return card(
      "Write",
      {},
      h(
        "form",
        { "data-do": "write", autocomplete: "off" },
        field(
          "key",
          "Key",
          h("input", { id: "key", name: "key", value: "greeting", "data-input": "look" }),
        ),
        field("value", "Value", h("input", { id: "value", name: "value", value: "hello" })),
        writable.length > 1 &&
          field(
            "at",
            "Send to",
            select({
              ...{ id: "at", name: "at", chosen: leaderOf(state)?.name ?? "" },
              choices: writable.map(({ name }) => ({ value: name, label: name })),
            }),
          ),
        h("p", { class: "hint" }, state.partitioned ? ANY_WORKER : EACH_NODE),
        h("button", { class: "strong" }, "Write"),
      ),
      answerArea("written", this.#note),
    );
  }

  async #write({ key, value, at }: Fields): Promise<void> {
    const { ask, redraw, state, refresh } = this.#options;
    const node = at ?? (leaderOf(state()) ?? writableNodes(state())[0])?.name;
    if (node === undefined) {
      this.#note = {
        tone: "refused",
        title: "There is no leader,",
        sentence: "so no node accepts writes.",
      };
      redraw();
      return;
    }
    this.#note = { tone: "busy", title: `Waiting for ${node} …`, sentence: "" };
    redraw();
    const body = JSON.stringify({ node, key, value });
    const reply = await ask({ method: "POST", path: "/lab/write", body });
    const { acks, required, version } = reply.body;
    const others = count(Number(acks), state().partitioned ? "other replica" : "follower");
    this.#note = reply.ok
      ? {
          tone: "ok",
          title: `Written in ${Math.round(reply.ms)} ms.`,
          sentence: `Version ${version}. Confirmed by ${others} (${required} required).`,
        }
      : failureNote(reply, { isWrite: true });
    await refresh();
    redraw();
  }
}

/** The nodes to offer for a write: all workers, or every node that claims to be the leader. */
function writableNodes({ nodes, partitioned }: LabState): readonly NodeView[] {
  return nodes.filter(({ status }) => status?.role === (partitioned ? "worker" : "leader"));
}
