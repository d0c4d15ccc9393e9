/**
 * Records the events in a simulated world: messages, client requests and responses, node states,
 * and faults. edit.ts turns the recording into a story.
 */

import type { PeerMessage } from "../../../src/api/messages.ts";
import type { NodeState } from "../../../src/console/stories/story.ts";
import type { Route } from "../../../src/simulation/cuts.ts";
import type { Packet } from "../../../src/simulation/faulty-link.ts";
import type { FaultyNetwork } from "../../../src/simulation/faulty-network.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { DecisionMessage, FaultAction, RecordedEvent } from "./events.ts";
import type { Conversation } from "./questions.ts";

export class Recorder {
  readonly events: RecordedEvent[] = [];
  readonly #world: SimulatedWorld;
  readonly #portraits = new Map<number, string>();
  readonly #underWay = new Map<Packet, number>();
  readonly #open = new Set<Conversation>();
  #sent = 0;
  #isBroken = false;

  /** Starts recording immediately. */
  constructor(world: SimulatedWorld & { readonly network: FaultyNetwork }) {
    this.#world = world;
    world.network.watcher = {
      sent: (packet, message, { from, to }) => {
        this.#underWay.set(packet, this.sent(from, to, message));
      },
      arrived: (packet) => this.arrived(this.#underWay.get(packet)),
    };
  }

  /** Returns the message ID to pass to `arrived`. */
  sent(from: number, to: number, message: PeerMessage | DecisionMessage): number {
    const id = this.#sent++;
    this.#add({ kind: "sent", id, from, to, message });
    return id;
  }

  /** A message that was sent before the recording started has no ID. */
  arrived(id: number | undefined): void {
    if (id !== undefined) {
      this.#add({ kind: "arrived", id });
    }
  }

  /** Records that these links are cut, and returns a function that restores them. */
  cutting(ways: readonly Route[], heal: () => void, isOver: () => boolean): () => void {
    this.did({ does: "cut", ways });
    let healed = false;
    return () => {
      if (!healed && !isOver()) {
        this.did({ does: "heal", ways });
      }
      healed = true;
      heal();
    };
  }

  did(action: FaultAction): void {
    this.#add({ kind: "deed", action });
  }

  /** Records a client's request to this node. */
  asked(slot: number, conversation: Conversation): void {
    this.#add({ kind: "asked", slot, question: conversation.question });
    this.#open.add(conversation);
  }

  /** Records a node's state if it has changed. */
  looks(node: number, portrait: NodeState): void {
    const text = JSON.stringify(portrait);
    if (this.#portraits.get(node) !== text) {
      this.#portraits.set(node, text);
      this.#add({ kind: "portrait", node, portrait });
    }
  }

  died(node: number): void {
    this.looks(node, { role: "down", epoch: 0, blank: false, shows: {} });
  }

  end(): readonly RecordedEvent[] {
    this.#catchUp();
    return this.events;
  }

  #add(event: RecordedEvent): void {
    this.#catchUp();
    this.events.push(event);
  }

  /** Polls for the events that have no callback: a violation, and responses to clients. */
  #catchUp(): void {
    const { violation } = this.#world;
    if (violation !== undefined && !this.#isBroken) {
      this.#isBroken = true;
      this.events.push({ kind: "broken", violation });
    }
    this.#collectAnswers();
  }

  #collectAnswers(): void {
    for (const conversation of this.#open) {
      const answer = conversation.answer();
      if (answer !== undefined) {
        this.#open.delete(conversation);
        this.events.push({ kind: "answered", question: conversation.question, answer });
      }
    }
  }
}
