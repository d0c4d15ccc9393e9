/** Stops the listings of a Redis client that has gone. */

import type { StopSignal } from "#base/clock.ts";
import { LEFTOVER_MS } from "#core/contracts/origin.ts";
import { ReplyError } from "../resp/reply.ts";
import type { Client } from "../session/client.ts";

/** A client that has only stopped sending looks the same, so its command gets LEFTOVER_MS. */
export function whileOpen(client: Client): StopSignal {
  const abandonAtMs = performance.now() + LEFTOVER_MS;
  return {
    throwIfAborted() {
      if (!client.ended || performance.now() <= abandonAtMs) return;
      throw new ReplyError(
        "TRYAGAIN The connection is closing, so this scan was stopped; keep it open, or use SCAN.",
      );
    },
  };
}
