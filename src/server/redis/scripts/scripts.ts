/** A node's scripts and its Lua state, which all its connections and partitions share. */

import { formatBytes } from "#base/bytes.ts";
import { formatDuration } from "#base/duration.ts";
import { type KvError, refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { type ShareSettings, sharesOf } from "#base/memory/shares.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { Peers } from "#core/contracts/peers.ts";
import { TOUCHED_BYTES_MAX } from "#core/contracts/transaction.ts";
import { Lua } from "../lua/lua.ts";
import { BudgetExceeded, type Script } from "../lua/run.ts";
import { runningMs } from "../lua/running-time.ts";
import { ScriptCache } from "./cache.ts";

export interface ScriptsParts extends ShareSettings {
  readonly scriptTimeoutMs: number;
  readonly scriptMemoryBytes: number;
  readonly peers: Peers;
  readonly clock: ProcessClock;
  readonly logger: Logger;
}

export class Scripts {
  readonly parts: ScriptsParts;
  readonly lua: Lua;
  readonly cache: ScriptCache;
  /** How much one command of a script may read. */
  readonly readBytesMax: number;

  constructor(parts: ScriptsParts) {
    this.parts = parts;
    this.lua = new Lua({ memoryBytes: sharesOf(parts).scripts });
    this.cache = new ScriptCache(parts.peers, () => this.lua.reset());
    this.readBytesMax = Math.min(TOUCHED_BYTES_MAX, sharesOf(parts).replies);
  }

  /** Returns the error reply if the script does not compile. */
  compile(script: Script): string | undefined {
    const startedAtMs = performance.now();
    try {
      return this.lua.compile(script, runningMs() + this.parts.scriptTimeoutMs);
    } catch (error) {
      throw error instanceof BudgetExceeded ? this.stopped(script, error.budget) : error;
    } finally {
      this.parts.clock.scheduler.charge(performance.now() - startedAtMs);
    }
  }

  /** Logs that a script exceeded its budget, and returns the error for its client. */
  stopped({ sha }: Script, budget: BudgetExceeded["budget"], allowanceMs = 0): KvError {
    const { scriptTimeoutMs, scriptMemoryBytes, logger } = this.parts;
    logger.warn("script.stopped", { sha, budget });
    const earned = allowanceMs < 1 ? "" : ` plus ${Math.round(allowanceMs)}ms for the data it used`;
    const [limit, setting] =
      budget === "time"
        ? [`took more than ${formatDuration(scriptTimeoutMs)}${earned}`, "SCRIPT_TIMEOUT"]
        : [`needed more than ${formatBytes(scriptMemoryBytes)}`, "SCRIPT_MEMORY"];
    return refusal(
      "too_large",
      `The script ${limit} and was stopped, so nothing was changed; do less in one script, or ` +
        `raise ${setting}. Slow scripts wait behind the requests of other clients.`,
    );
  }
}
