/**
 * Identifies each request that this node may send several times by a *retry ID* and a serial
 * number. The leader records the request's outcome under the retry ID, so that a retry is not
 * applied twice. Retry IDs are reused, so a node has only as many records as it had such requests
 * at a time. A *receipt* tells the leader that this node has the reply, which the leader may then
 * drop.
 */
import type { ForwardPort } from "../contracts/interfaces/forward-port.ts";
import type { RetryIdUse } from "../contracts/requests/retry-id.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node/node.ts";

export interface ReceiptRouter {
  readonly parts: { readonly node: Node; readonly forward: Pick<ForwardPort, "confirm"> };
  target(partition: number): GroupLeader | string | undefined;
}

export class RetryIds {
  readonly #router: ReceiptRouter;
  readonly #partition: number;
  readonly #prefix: string;
  readonly #free: string[] = [];
  /** The last receipt of each retry ID. */
  readonly #receipts = new Map<string, RetryIdUse>();
  #count = 0;
  #serial = 0;

  /**
   * Blocking commands (waits) and writes have separate retry IDs, because an abandoned wait may
   * still record its outcome under its retry ID.
   */
  constructor(router: ReceiptRouter, partition: number, of: "waits" | "writes") {
    this.#router = router;
    this.#partition = partition;
    this.#prefix = router.parts.node.hello.instance + (of === "waits" ? "/" : ":");
  }

  take(): RetryIdUse {
    return { retryId: this.#free.pop() ?? this.#prefix + this.#count++, serial: ++this.#serial };
  }

  /**
   * Frees the retry ID of a request that will never be sent again. With `releases`, also tells the
   * leader that it may drop the recorded reply.
   */
  giveBack(use: RetryIdUse, releases: boolean): void {
    this.#free.push(use.retryId);
    if (!releases) return;
    this.#receipts.set(use.retryId, use);
    this.#confirm(use);
  }

  /** Sends all receipts again to a new leader, because the old one may not have acted on them. */
  confirmAgain(): void {
    for (const use of this.#receipts.values()) this.#confirm(use);
  }

  /** Sends a receipt. If it is lost, the reply merely stays stored until its record expires. */
  #confirm(use: RetryIdUse): void {
    const partition = this.#partition;
    const { forward } = this.#router.parts;
    const target = this.#router.target(partition);
    if (typeof target !== "string") target?.engine.received(use);
    else forward.confirm(target, { partition, ...use });
  }
}
