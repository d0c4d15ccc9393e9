/** Plays a node that forwards blocking pops to node 0, in the order that a schedule chooses. */
import type { Engine } from "#core/contracts/interfaces/engine.ts";
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { call, requestOf } from "../collections/workload.ts";
import type { Stage } from "./stage.ts";

const QUEUE = "forwarded";
const RETRY_ID = "remote/0";
const ELEMENTS = ["e1", "e2", "e3"];

export class RemoteWaiter {
  readonly #stage: Stage;
  readonly #received: string[] = [];

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#ask((engine) => engine.execute(requestOf(call("RPUSH", QUEUE, ...ELEMENTS))));
  }

  pop(serial: number, fate?: "reply lost"): void {
    const attempt = { retryId: RETRY_ID, serial, resumes: false, doubtMs: undefined };
    const wait = { call: call("BLPOP", QUEUE, "0") as RedisCall, awaited: [QUEUE], attempt };
    const popped = this.#ask((to) => to.block({ ...wait, type: "list", timeoutMs: 100 }).answer);
    if (fate === undefined) this.#received.push(...popped);
  }

  confirm(serial: number): void {
    this.#ask(async (engine) => void engine.received({ retryId: RETRY_ID, serial }));
  }

  awaitRelease(): void {
    this.#stage.pass(1_500);
  }

  /** Each element must have been received once, or still be in the list. */
  checkElements(): void {
    const left = this.#ask((to) => to.execute(requestOf(call("LRANGE", QUEUE, "0", "-1"))));
    this.#ask((engine) => engine.execute(requestOf({ do: "delete", key: QUEUE })));
    const found = [...this.#received, ...left].join(", ");
    if (found === ELEMENTS.join(", ")) return;
    this.#stage.world.broken("blocked", `only ${found} were received or are still in the list`);
  }

  /** Returns the elements in the reply. */
  #ask(send: (engine: Engine) => Promise<TransactionAnswer | undefined>): string[] {
    const { process } = this.#stage.at(0);
    const engine = process?.node.group.leader?.engine;
    let elements: string[] | undefined;
    const answered = (answer: TransactionAnswer | undefined) => {
      elements = answer?.results[0]?.value?.match(/^e\d/gm) ?? [];
    };
    // After a failure, the schedule is abandoned.
    if (engine) process?.gate.run(() => void send(engine).then(answered, () => {}));
    this.#stage.until("the leader answers", () => elements !== undefined);
    return elements ?? [];
  }
}
