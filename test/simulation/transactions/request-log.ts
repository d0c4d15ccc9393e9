/**
 * The transaction requests of a run and the version of each value. A version that a client has
 * received must never change, even across elections. Versions also tell the checker which order to
 * try first.
 */
import { formatVersion, type Version } from "#core/entries/formats/version.ts";
import { searchSteps } from "../../linearizability/steps.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import {
  describeRequest,
  GROUP_MODEL,
  isRead,
  type Request,
  type RequestStep,
} from "./requests.ts";

/** The checker's step limit for one run. */
const STEPS_MAX = 300_000;
/** The maximum number of requests per list in a violation message. */
const SHOWN_MAX = 12;

export class RequestLog {
  readonly requests: Request[] = [];
  readonly #world: SimulatedWorld;
  /** The request that wrote each key and value. */
  readonly #writers = new Map<string, Request>();
  /** The last observed version of each key and value. */
  readonly #versions = new Map<string, Version>();
  /** The version of each key and value that was returned to clients. */
  readonly #told = new Map<string, string>();
  #stamps = 0;

  constructor(world: SimulatedWorld) {
    this.#world = world;
  }

  invoked(asked: Pick<Request, "client" | "condition" | "operations">): Request {
    const request: Request = {
      id: this.requests.length,
      ...asked,
      invokedAtMs: this.#stamp(),
      returnedAtMs: undefined,
      outcome: undefined,
      results: undefined,
      found: undefined,
      shownAtMs: undefined,
    };
    this.requests.push(request);
    for (const operation of request.operations) {
      if (operation.do === "put") {
        this.#writers.set(`${operation.key} ${operation.value}`, request);
      }
    }
    return request;
  }

  returned(
    request: Request,
    told: Pick<Request, "outcome"> & Partial<Pick<Request, "results" | "found">>,
  ): void {
    Object.assign(request, told, { returnedAtMs: this.#stamp() });
    this.#world.trace.log(describeRequest(request));
  }

  /**
   * Records that a node shows this value with this version. The value may be discarded and written
   * again by a retry, so this is only an ordering hint for the checker.
   */
  sighted(key: string, value: string | undefined, version: Version | null): void {
    if (value !== undefined && version !== null) {
      this.#versions.set(`${key} ${value}`, version);
    }
  }

  /** Records that a client received this value and version. The version must never change. */
  told(key: string, value: string | undefined, version: Version | null): void {
    if (value === undefined || version === null) {
      return;
    }
    const name = `${key} ${value}`;
    const [before, now] = [this.#told.get(name), formatVersion(version)];
    if (before !== undefined && before !== now) {
      this.#world.broken("version", `${name} had version ${before} and now has ${now}`, key);
    }
    this.#told.set(name, now);
    this.#versions.set(name, version);
  }

  /** Records that a watch delivered this value, which means that it is committed by now. */
  shown(key: string, value: string): void {
    const request = this.#writers.get(`${key} ${value}`);
    if (request !== undefined) {
      request.shownAtMs ??= this.#stamp();
    }
  }

  /**
   * Searches for an order that explains all responses. Returns 1 if the search was inconclusive.
   */
  judge(): number {
    const steps = this.requests.flatMap((request) => this.#toStep(request));
    const result = searchSteps(steps, GROUP_MODEL, STEPS_MAX);
    if (result.found === false) {
      const lines = (of: readonly RequestStep[]) =>
        of.slice(-SHOWN_MAX).map(({ request }) => `  ${describeRequest(request)}`);
      const message = [
        "no order explains the responses; the longest valid one has " +
          `${result.longest.length} requests and ends with:`,
        ...lines(result.longest),
        "none of these requests can come next:",
        ...lines(result.stuck),
      ].join("\n");
      this.#world.broken("linearizable", message);
    }
    return result.found === undefined ? 1 : 0;
  }

  #toStep(request: Request): RequestStep[] {
    const { outcome, invokedAtMs, returnedAtMs, shownAtMs } = request;
    const isKnown = outcome === "ok" || outcome === "failed";
    if (shownAtMs !== undefined && (outcome === "refused" || outcome === "failed")) {
      const message = `a watch delivered a write that was not applied: ${describeRequest(request)}`;
      this.#world.broken("watch", message);
    }
    if (outcome === "refused" || (!isKnown && isRead(request))) {
      return [];
    }
    const toldAtMs = isKnown ? (returnedAtMs as number) : Number.POSITIVE_INFINITY;
    const endMs = Math.min(toldAtMs, shownAtMs ?? Number.POSITIVE_INFINITY);
    return [{ request, invokedAtMs, endMs, rank: this.#rankOf(request), isRead: isRead(request) }];
  }

  /** Ranks a request by the version of the first value that it wrote. */
  #rankOf({ operations }: Request): number {
    for (const operation of operations) {
      const version =
        operation.do === "put" && this.#versions.get(`${operation.key} ${operation.value}`);
      if (version) {
        return version.epoch * 1e9 + version.sequence;
      }
    }
    return Number.POSITIVE_INFINITY;
  }

  /** A strictly increasing timestamp, which orders events at the same virtual time. */
  #stamp(): number {
    this.#stamps += 1;
    return this.#world.clock.nowMs() + this.#stamps * 1e-7;
  }
}
