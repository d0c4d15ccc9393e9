/** A worker's client for the controller, with one HTTP request per heartbeat. */

import { tryParse } from "#base/encoding/json-text.ts";
import { errorIn, type KvError, refusal } from "#base/errors.ts";
import { DialError, whyClosed } from "#base/net/dial.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type {
  Heartbeat,
  HeartbeatAnswer,
  ListedController,
} from "#core/contracts/protocol/heartbeat.ts";
import { runsOldRelease } from "#core/contracts/protocol/protocol.ts";

/**
 * The client rejects with a KvError if the controller refuses, and with an Error if it is
 * unreachable or has no leader. A worker stays ready in the second case. `address` has no trailing
 * slash. A heartbeat that is not answered within `timeoutMs` counts as lost.
 */
export function createHttpController(address: string, timeoutMs: number): ListedController {
  const pool = new HttpPool(systemClock.longWork.ownClock);

  return {
    address,
    async announce(presence) {
      const { body } = await post("/presence", JSON.stringify(presence));
      const { leads } = (tryParse(body) ?? {}) as { leads?: unknown };
      if (typeof leads !== "boolean") throw strangeAnswer(address, "no presence response");
      return leads;
    },
    async heartbeat(heartbeat: Heartbeat): Promise<HeartbeatAnswer> {
      const response = await post("/heartbeat", JSON.stringify(heartbeat));
      const answer = tryParse(response.body);
      if (response.status !== 200) {
        const error = errorIn(answer, response.status);
        if (error !== undefined && isUnavailable(error)) throw new Error(error.message);
        // Only old controllers give this reason, when they mistake this worker for an older one.
        if (error?.details.reason === "upgrade_first") {
          throw refusal("upgrade_first", `${runsOldRelease("The controller")}.`);
        }
        throw error ?? strangeAnswer(address, `HTTP ${response.status}`);
      }
      if (!isHeartbeatAnswer(answer)) {
        throw strangeAnswer(address, "something other than a heartbeat response");
      }
      return answer;
    },
  };

  async function post(path: string, body: string) {
    const beganAtMs = performance.now();
    const exchange = await pool.exchange(address, { method: "POST", path, body }, timeoutMs);
    if (exchange.kind === "answer") return exchange;
    const isLost = exchange.kind === "lost";
    // Timers have a resolution of one millisecond.
    if (isLost && performance.now() - beganAtMs > timeoutMs - 1) throw silent("in time");
    const why = isLost ? await whyClosed(address) : pool.refusalOf(address);
    if (!(why instanceof DialError)) throw silent("at all");
    throw new Error(`Cannot reach the controller: ${why.message}.`);
  }

  function silent(how: "in time" | "at all"): Error {
    return new Error(`The controller at ${address} did not answer ${how}; is it running?`);
  }
}

/**
 * Whether the error means that the controller itself has a fault. Such an error must not make the
 * workers unready.
 */
function isUnavailable(error: KvError): boolean {
  return error.isFromLaterRelease ? error.status >= 500 : error.code === "controller_unavailable";
}

function strangeAnswer(address: string, what: string): Error {
  return new Error(
    `${address} responded with ${what}; check that CONTROLLER points to a kvnode controller.`,
  );
}

/** Checks just enough to recognize a compatible controller. The rest of the response is trusted. */
function isHeartbeatAnswer(answer: unknown): answer is HeartbeatAnswer {
  const { cluster, mapVersion, assignments, wantsAll } = (answer ?? {}) as Record<string, unknown>;
  return (
    typeof (cluster as { id?: unknown } | undefined)?.id === "string" &&
    typeof mapVersion === "number" &&
    Array.isArray(assignments) &&
    typeof wantsAll === "boolean"
  );
}
