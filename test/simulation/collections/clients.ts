/**
 * The collection clients of a group or partition. They send bursts of Redis commands, like a
 * pipeline. The replies are recorded at the engines (history.ts).
 */

import type { Random } from "#base/random.ts";
import type { Transaction } from "#core/contracts/requests/transaction.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, untilNextMs } from "../draw.ts";
import { isClientError } from "../world/node-call.ts";
import { BlockedClients } from "./blocked-clients.ts";
import { Consumers } from "./consumers.ts";
import { anySite, type CollectionWorld, type Site } from "./sites.ts";
import { drawRequest, readAll } from "./workload.ts";

const BURST_MAX = 5;
/** How long a client waits for its replies. */
const TIMEOUT_MS = 3_000;
/** The time limit for each of the final checks. */
const PROGRESS_MS = 60_000;

export class CollectionClients {
  readonly #world: CollectionWorld;
  readonly #random: Random;
  readonly #blocked: BlockedClients;
  #unique = 0;
  #working = true;
  #inFlight = 0;

  constructor(world: CollectionWorld) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "collections");
    this.#blocked = new (world.parameters.collections.streams ? Consumers : BlockedClients)(world);
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  start(): void {
    for (let left = this.#world.parameters.collections.clients; left > 0; left--) this.#later();
    this.#blocked.start();
  }

  stop(): void {
    this.#working = false;
    this.#blocked.stop();
  }

  /** Sends a request once. The returned function reports whether it has succeeded. */
  ask(site: Site | undefined, request: Transaction): () => boolean {
    let hasSucceeded = false;
    this.#send(site, [request], (isAnswered) => {
      hasSucceeded = isAnswered;
    });
    return () => hasSucceeded;
  }

  /** After recovery, reads the keys and checks everything. Returns 1 if that is inconclusive. */
  conclude(): number {
    const world = this.#world;
    const { collections } = world;
    this.#blocked.conclude();
    if (collections.history.isEmpty) return 0;
    let isRead = () => false;
    const hasProgress = world.pollUntil(() => {
      if (isRead()) return true;
      if (this.#inFlight === 0)
        isRead = this.ask(anySite(this.#world, this.#random), readAll(collections.history.keys));
      return false;
    }, PROGRESS_MS);
    if (!hasProgress) world.broken("progress", "the collections could not be read");
    const verdict = world.violation ? undefined : collections.history.judge();
    if (verdict !== undefined && verdict !== "undecided") world.broken("order", verdict);
    let unsettled: string | undefined;
    const isSettled = world.pollUntil(() => {
      unsettled = collections.findUnsettled(world.sites.flatMap((one) => one.group?.replica ?? []));
      return unsettled === undefined;
    }, PROGRESS_MS);
    if (!isSettled) world.broken("orphans", `after ${PROGRESS_MS} ms, ${unsettled}`);
    return Number(verdict === "undecided");
  }

  #later(): void {
    const random = this.#random;
    const { clock, parameters, collections } = this.#world;
    const { thinkMs, wholeShare, fieldTtlShare } = parameters.collections;
    // invariants/bounds.ts allows only small messages on top of a short queue.
    const strings = parameters.collections.strings && parameters.linkQueueBytes > 2 ** 20;
    clock.after(untilNextMs(random, 1_000 / thinkMs), () => {
      if (!this.#working) return;
      const drawing = {
        random,
        wholeShare,
        strings,
        fieldTtlShare,
        keys: collections.history.keys,
        unique: () => this.#unique++,
      };
      const length = between(random, 1, BURST_MAX);
      const burst = Array.from({ length }, () => drawRequest(drawing));
      this.#send(anySite(this.#world, this.#random), burst, () => this.#later());
    });
  }

  #send(site: Site | undefined, burst: Transaction[], done: (isAnswered: boolean) => void): void {
    const world = this.#world;
    if (site?.service === undefined) {
      done(false);
      return;
    }
    const { name, gate, service } = site;
    let isOver = false;
    const finish = (isAnswered: boolean) => {
      if (isOver) return;
      isOver = true;
      cancel();
      this.#inFlight -= 1;
      done(isAnswered);
    };
    const perform = async (request: Transaction) => {
      try {
        await service.execute(request);
        return gate.alive;
      } catch (error) {
        const isExpected = isClientError(error);
        if (!isExpected && gate.alive) world.unexpectedError(name, error);
        return false;
      }
    };
    const cancel = world.clock.after(TIMEOUT_MS, () => finish(false));
    this.#inFlight += 1;
    gate.run(() => {
      void Promise.all(burst.map(perform)).then((answered) => finish(answered.every(Boolean)));
    });
  }
}
