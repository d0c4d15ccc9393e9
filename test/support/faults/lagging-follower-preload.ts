/**
 * Delays the links that a process accepts; see `lagging-follower.ts`. It runs before each node, and
 * before the tests (bunfig.toml), which have nodes in their own process.
 */
import type { WebSocketHandler } from "bun";
import { attempt } from "#base/attempt.ts";
import type { LeadMessage, PeerMessage } from "#core/contracts/protocol/messages.ts";
import { unbundleFrames } from "#server/transport/frame-bundle.ts";
import { decodeFrame } from "#server/transport/frames.ts";
import { LAG_MS } from "./lagging-follower.ts";

/** Larger frames carry data. Decoding them twice would distort a node's use of memory. */
const DECODED_BYTES_MAX = 4_096;

/**
 * These messages end the lag of those before them. A fresh read waits for the backlog anyway, and
 * tests make thousands in a row. An election takes several round trips, within a short timeout.
 */
const AWAITED = new Set<PeerMessage["type"]>([
  "barrier",
  "preVote",
  "requestVote",
  "fetch",
  "lead",
]);

/** The seed chooses the follower. A follower that every write waits for could never be behind. */
function isChosen({ identity, membership, slot, leaderSlot }: LeadMessage): boolean {
  const slots = membership?.members.map((member) => member.slot) ?? [...identity.members.keys()];
  const [first, ...others] = slots;
  if (identity.firstQuorum >= others.length) return false;
  const chosen = others.at((Number(process.env.TEST_SEED ?? 1) - 1) % others.length);
  return slot === (chosen === leaderSlot ? first : chosen);
}

function messagesIn(data: string | Buffer): PeerMessage[] {
  if (typeof data === "string") return [];
  // Tests send malformed frames too, which are for the node to refuse.
  return (attempt(() => unbundleFrames(data)) ?? [])
    .filter((frame) => frame.length <= DECODED_BYTES_MAX)
    .flatMap((frame) => attempt(() => decodeFrame(frame)) ?? []);
}

/** The events of one link that are not due yet, oldest first. */
class Backlog {
  readonly #events: { readonly deliver: () => void; readonly timer: Timer }[] = [];

  add(deliver: () => void): void {
    const timer = setTimeout(() => this.#events.shift()?.deliver(), LAG_MS).unref();
    this.#events.push({ deliver, timer });
  }

  flush(): void {
    for (let event = this.#events.shift(); event !== undefined; event = this.#events.shift()) {
      clearTimeout(event.timer);
      event.deliver();
    }
  }
}

function lagging(handlers: WebSocketHandler<unknown>): WebSocketHandler<unknown> {
  const backlogs = new WeakMap<object, Backlog>();
  return {
    ...handlers,
    message(socket, data) {
      const messages = messagesIn(data);
      if (messages.some((message) => message.type === "lead" && isChosen(message))) {
        backlogs.getOrInsert(socket, new Backlog());
      }
      const backlog = backlogs.get(socket);
      if (backlog === undefined) return handlers.message?.(socket, data);
      const copy = typeof data === "string" ? data : Buffer.from(data);
      backlog.add(() => handlers.message?.(socket, copy));
      if (messages.some(({ type }) => AWAITED.has(type))) backlog.flush();
    },
    close(socket, code, reason) {
      backlogs.get(socket)?.flush();
      return handlers.close?.(socket, code, reason);
    },
  };
}

if (LAG_MS > 0) {
  Bun.serve = new Proxy(Bun.serve, {
    apply: (serve, _this, [options]) =>
      serve(options.websocket ? { ...options, websocket: lagging(options.websocket) } : options),
  });
}
