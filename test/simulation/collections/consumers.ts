/**
 * Blocked clients whose queue is a stream with a consumer group. A read of a new entry is their
 * pop. They also claim each other's entries, and delete an entry as they acknowledge it, so a
 * stream holds only pending and undelivered ones.
 */
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import { chance, pick } from "../draw.ts";
import { BlockedClients, type Sent } from "./blocked-clients.ts";
import type { Site } from "./sites.ts";
import { call, padded, requestOf } from "./workload.ts";

const GROUP = "workers";
const CONSUMERS = ["ann", "bob", "cy"];

export class Consumers extends BlockedClients {
  protected override adding(elements: readonly string[]) {
    const adds = elements.map((element) =>
      call("XADD", this.queue, "*", element, padded("v", this.random)),
    );
    return requestOf(call("XGROUP", "CREATE", this.queue, GROUP, "0", "MKSTREAM"), ...adds);
  }

  protected override drawWait() {
    const reader = `GROUP ${GROUP} ${pick(this.random, CONSUMERS)} COUNT 1 BLOCK 0`.split(" ");
    const read = call("XREADGROUP", ...reader, "STREAMS", this.queue, ">") as RedisCall;
    return { does: "pop", call: read, type: "stream" } as const;
  }

  protected override act(site: Site): void {
    super.act(site);
    const { random, queue } = this;
    const acknowledged = this.#acknowledged("ok");
    const open = this.#delivered().filter(({ element }) => !acknowledged.has(element));
    if (chance(random, 0.3)) {
      const claim = call(
        "XAUTOCLAIM",
        queue,
        GROUP,
        pick(random, CONSUMERS),
        "0",
        "0",
        "COUNT",
        "2",
      );
      this.execute(site, "claim", requestOf(claim));
    } else if (open.length > 2) {
      const { id, element } = pick(random, open);
      const request = requestOf(call("XACK", queue, GROUP, id), call("XDEL", queue, id));
      this.execute(site, "ack", request, [element]);
    }
  }

  /** Also checks the pending entries against the replies that came before the read. */
  protected override stored(): readonly string[] {
    const [delivered, acknowledged] = [this.#delivered(), this.#acknowledged("ok")];
    const reads = [
      call("XRANGE", this.queue, "-", "+"),
      call("XPENDING", this.queue, GROUP, "-", "+", "100000"),
    ];
    const [all = "", pending = ""] = this.read(requestOf(...reads))?.replies ?? [];
    const isPending = (id: string) => pending.includes(`\n${id}\r`);
    const mayBeGone = this.#acknowledged("ok", "unknown", undefined);
    for (const { id, element } of delivered) {
      if (isPending(id) ? !acknowledged.has(element) : mayBeGone.has(element)) continue;
      const fault = isPending(id) ? "acknowledged, but is" : "delivered, but is not";
      this.world.broken("pending", `${element} (${id}) was ${fault} pending`);
    }
    return entriesIn(all).flatMap(({ id, element }) => (isPending(id) ? [] : element));
  }

  #delivered() {
    const deliveries = this.sent.filter(({ does }) => does === "pop" || does === "claim");
    return deliveries.flatMap(({ replies }) => entriesIn(replies?.[0] ?? ""));
  }

  #acknowledged(...outcomes: Sent["outcome"][]): Set<string> {
    const acks = this.sent.filter((one) => one.does === "ack" && outcomes.includes(one.outcome));
    return new Set(acks.flatMap(({ elements }) => elements));
  }
}

function entriesIn(reply: string) {
  const found = reply.matchAll(/^(\d+-\d+)\r\n\*2\r\n\$\d+\r\n(e\d+)/gm);
  return Array.from(found, ([, id = "", element = ""]) => ({ id, element }));
}
