/** A Stage that records every action of its schedule for a story. */

import type { Route } from "../../../src/simulation/cuts.ts";
import type { Clients } from "../clients.ts";
import { LEDGER } from "../forwarded/clients.ts";
import type { Kind, LedgerRequest } from "../forwarded/ledger.ts";
import { type LoggedOperation, nameOf } from "../invariants/operation-log.ts";
import type { Heal } from "../schedules/play-stage.ts";
import { Stage } from "../schedules/stage.ts";
import type { TransactionClients } from "../transactions/clients.ts";
import type { Request } from "../transactions/requests.ts";
import type { RequestSpec } from "../transactions/workload.ts";
import type { World } from "../world/world.ts";
import type { Answer } from "./events.ts";
import { jointConversation, plainConversation } from "./questions.ts";
import type { Recorder } from "./recorder.ts";

export class StoryStage extends Stage {
  readonly #recorder: Recorder;
  readonly #transactions: TransactionClients;
  #reads = 0;

  constructor(parts: {
    readonly world: World;
    readonly clients: Clients;
    readonly transactions: TransactionClients;
    readonly recorder: Recorder;
  }) {
    super(parts.world, parts.clients, parts.transactions);
    this.#recorder = parts.recorder;
    this.#transactions = parts.transactions;
  }

  protected override startAll(): void {
    this.#recorder.did({ does: "end-play" });
    super.startAll();
  }

  protected override cutRoutes(ways: readonly Route[]): Heal {
    return this.#recorder.cutting(ways, super.cutRoutes(ways), () => this.over);
  }

  override breakLink(one: number, other: number): void {
    this.#recorder.did({ does: "break", these: [one], those: [other] });
    super.breakLink(one, other);
  }

  override misroute(slot: number, to: number | undefined): Heal {
    this.#recorder.did({ does: "misname", node: slot, to });
    return super.misroute(slot, to);
  }

  override kill(slot: number): void {
    this.#recorder.did({ does: "kill", node: slot });
    super.kill(slot);
    this.#recorder.died(slot);
  }

  override start(slot: number): void {
    this.#recorder.did({ does: "start", node: slot });
    super.start(slot);
  }

  override wipe(slot: number): void {
    this.#recorder.did({ does: "forget", node: slot });
    super.wipe(slot);
  }

  override promote(slot: number): void {
    this.#recorder.did({ does: "promote", node: slot });
    super.promote(slot);
  }

  override changeQuorum(slot: number, writeQuorum: number): void {
    this.#recorder.did({ does: "quorum", node: slot, writeQuorum });
    super.changeQuorum(slot, writeQuorum);
  }

  override addMember(slot: number, added: number): void {
    this.#recorder.did({ does: "add", node: added });
    super.addMember(slot, added);
  }

  override removeMember(slot: number, removed: number): void {
    this.#recorder.did({ does: "remove", node: removed });
    super.removeMember(slot, removed);
  }

  override fillDisk(slot: number): void {
    this.#recorder.did({ does: "full-disk", node: slot });
    super.fillDisk(slot);
  }

  /** Holds the messages on this link until the returned function is called. */
  slow(from: number, to: number): Heal {
    this.#recorder.did({ does: "slow", from, to });
    const arrive = super.cutRoutes([{ from, to }]);
    return () => {
      this.#recorder.did({ does: "arrive", from, to });
      arrive();
    };
  }

  /** Forces a promotion, even if it loses acknowledged writes. */
  force(slot: number): void {
    this.#recorder.did({ does: "force", node: slot });
    const { process } = this.world.machine(slot);
    process?.gate.run(() => void process.service.promote({ force: true }));
  }

  /** The most recent write of any client. */
  get lastWritten(): LoggedOperation {
    return this.world.log.operations.findLast(({ kind }) => kind === "write") as LoggedOperation;
  }

  /**
   * Starts a local read at this node. With `atLeast`, the read waits until the node has that write.
   */
  readLocal(slot: number, key: string, atLeast?: LoggedOperation): () => boolean {
    let answer: Answer | undefined;
    const { process } = this.world.machine(slot);
    const read = async () => {
      if (atLeast?.version !== undefined) await process?.service.holds(key, atLeast.version);
      return process?.service.readLocal(key);
    };
    const question = {
      id: `local read ${this.#reads++}`,
      condition: undefined,
      parts: [{ does: "read" as const, key, value: "" }],
      ...(atLeast && { atLeast: nameOf(atLeast.value) }),
    };
    this.#recorder.asked(slot, { question, answer: () => answer });
    process?.gate.run(() => {
      read().then(
        (entry) => {
          answer = { outcome: "ok", found: [nameOf(entry?.value)] };
        },
        (error) => this.world.unexpectedError(`node${slot}`, error),
      );
    });
    return () => answer !== undefined;
  }

  override ask(slot: number, kind: LoggedOperation["kind"], key: string): () => boolean {
    const answered = super.ask(slot, kind, key);
    const operation = this.world.log.operations.at(-1) as LoggedOperation;
    this.#recorder.asked(slot, plainConversation(operation));
    return answered;
  }

  override forward(slot: number, kind: Kind): LedgerRequest {
    const request = super.forward(slot, kind);
    const parts = [{ does: "append" as const, key: LEDGER, value: request.name }];
    this.#recorder.asked(slot, {
      question: { id: request.name, condition: undefined, parts },
      answer: () => request.outcome && { outcome: request.outcome, found: [] },
    });
    return request;
  }

  override transact(slot: number, spec: RequestSpec): () => boolean {
    const answered = super.transact(slot, spec);
    const request = this.#transactions.log.requests.at(-1) as Request;
    this.#recorder.asked(slot, jointConversation(request));
    return answered;
  }
}
