/** A ClusterStage that records its schedule for a story; see story-stage.ts. */

import type { Route } from "../../../src/simulation/cuts.ts";
import type { Clients } from "../clients.ts";
import type { LoggedOperation } from "../invariants/operation-log.ts";
import { ClusterStage } from "../partitioned/schedules/stage.ts";
import type { ClusterWorld } from "../partitioned/world/cluster-world.ts";
import type { Heal } from "../schedules/play-stage.ts";
import type { NodeAction } from "./events.ts";
import { plainConversation } from "./questions.ts";
import type { Recorder } from "./recorder.ts";

export class ClusterStoryStage extends ClusterStage {
  readonly #recorder: Recorder;

  constructor(world: ClusterWorld, clients: Clients, recorder: Recorder) {
    super(world, clients);
    this.#recorder = recorder;
  }

  protected override startAll(): void {
    this.#recorder.did({ does: "end-play" });
    super.startAll();
  }

  protected override cutRoutes(ways: readonly Route[]): Heal {
    return this.#recorder.cutting(ways, super.cutRoutes(ways), () => this.over);
  }

  override breakLinks(these: string, those: string): void {
    const slots = (letters: string) => [...letters].map((letter) => this.slotOf(letter));
    this.#recorder.did({ does: "break", these: slots(these), those: slots(those) });
    super.breakLinks(these, those);
  }

  override kill(letter: string): void {
    this.#did("kill", letter);
    super.kill(letter);
    this.#recorder.died(this.slotOf(letter));
  }

  override start(letter: string): void {
    this.#did("start", letter);
    super.start(letter);
  }

  override drain(letter: string, draining = true): void {
    this.#did(draining ? "drain" : "fill", letter);
    super.drain(letter, draining);
  }

  override ask(letter: string, kind: LoggedOperation["kind"], key: string): () => boolean {
    const answered = super.ask(letter, kind, key);
    // Other keys are written only to advance the simulation.
    if (key === this.key) {
      const operation = this.world.log.operations.at(-1) as LoggedOperation;
      this.#recorder.asked(this.at(letter).slot, plainConversation(operation));
    }
    return answered;
  }

  #did(does: Exclude<NodeAction["does"], "quorum" | "misname">, letter: string): void {
    this.#recorder.did({ does, node: this.slotOf(letter) });
  }
}
