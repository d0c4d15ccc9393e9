/**
 * Names the requests that this node may send several times, and tells their leaders when it has the
 * replies. A slot is reused, so that a node has as many records as it had such requests at a time.
 */
import type { ForwardPort } from "../api/forward-port.ts";
import type { SlotUse } from "../api/wait.ts";
import type { GroupLeader } from "../replication/leader/group-leader.ts";
import type { Node } from "../replication/node.ts";

interface Router {
  readonly parts: { readonly node: Node; readonly forward: Pick<ForwardPort, "confirm"> };
  target(partition: number): GroupLeader | string | undefined;
}

export class Slots {
  readonly #router: Router;
  readonly #free: string[] = [];
  /** The last receipt of each slot, by partition. */
  readonly #receipts = new Map<number, Map<string, SlotUse>>();
  #count = 0;
  #serial = 0;

  constructor(router: Router) {
    this.#router = router;
  }

  take(): SlotUse {
    const slot = this.#free.pop() ?? `${this.#router.parts.node.hello.instance}/${this.#count++}`;
    return { slot, serial: ++this.#serial };
  }

  /** The request is never sent again, so its leader may release the reply, if it may have one. */
  giveBack(use: SlotUse, partition: number, mayBeRecorded: boolean): void {
    this.#free.push(use.slot);
    if (!mayBeRecorded) return;
    const receipts = this.#receipts.get(partition) ?? new Map<string, SlotUse>();
    this.#receipts.set(partition, receipts.set(use.slot, use));
    this.#confirm(partition, use);
  }

  /** Called when the partition has a new leader, because the old one may not have acted on them. */
  confirmAgain(partition: number): void {
    for (const use of this.#receipts.get(partition)?.values() ?? []) this.#confirm(partition, use);
  }

  /** A receipt that gets lost only leaves the reply stored until its record expires. */
  #confirm(partition: number, use: SlotUse): void {
    const { node, forward } = this.#router.parts;
    const target = node.featureLevel >= 2 ? this.#router.target(partition) : undefined;
    if (typeof target !== "string") target?.engine.received(use);
    else forward.confirm(target, { partition, ...use });
  }
}
