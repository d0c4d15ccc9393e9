/**
 * Clients that block on one list while others push to it. They time out, disconnect, or wait
 * without end, and their nodes repeat a wait whose reply was lost. When a waiter is served depends
 * on timing, so these requests are not replayed. Instead, each element is accounted for.
 */

import type { Random } from "#base/random.ts";
import type { RedisCall } from "#core/contracts/requests/operations.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { Wait } from "#core/contracts/requests/wait.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, logUniform, pick, untilNextMs } from "../draw.ts";
import { isClientError } from "../world/node-call.ts";
import { anySite, type CollectionWorld, type Site } from "./sites.ts";
import { call, padded, requestOf } from "./workload.ts";

export interface Sent {
  readonly does: "push" | "pop" | "move" | "read" | "claim" | "ack";
  readonly site: Site;
  /** The elements that it pushes or acknowledges, or that it was given. */
  elements: readonly string[];
  outcome: "ok" | "refused" | "unknown" | undefined;
  replies?: readonly string[];
  cancel?(): void;
}

const BLOCKED_MAX = 6;
/** The time limit for each of the final checks. */
const PROGRESS_MS = 60_000;

export class BlockedClients {
  protected readonly world: CollectionWorld;
  protected readonly random: Random;
  protected readonly queue: string;
  /** The list that elements are moved to. Nothing removes them from it. */
  readonly #taken: string;
  protected readonly sent: Sent[] = [];
  #unique = 0;
  #working = true;

  constructor(world: CollectionWorld) {
    this.world = world;
    this.random = createStream(world.parameters.seed, "blocked clients");
    [this.queue = "", this.#taken = ""] = world.collections.blockingKeys;
  }

  start(): void {
    if (this.world.parameters.collections.blocks) this.#later();
  }

  stop(): void {
    this.#working = false;
  }

  /** After recovery, ends all waits and accounts for the elements. */
  conclude(): void {
    const world = this.world;
    if (this.sent.length === 0) return;
    const isServed = () => this.#blocked().length === 0 || this.stored(this.queue).length === 0;
    if (!world.pollUntil(isServed, PROGRESS_MS)) {
      world.broken("blocked", "a client is still blocked although its queue has elements");
    }
    for (const sent of this.#blocked()) sent.site.gate.run(() => sent.cancel?.());
    if (!world.pollUntil(() => this.#blocked().length === 0, PROGRESS_MS)) {
      world.broken("blocked", "a wait has not ended although its client has disconnected");
    }
    const fault = findFault(this.sent, this.stored(this.queue, this.#taken));
    if (fault !== undefined) world.broken("blocked", fault);
  }

  #later(): void {
    const { clock, parameters } = this.world;
    clock.after(untilNextMs(this.random, 2_000 / parameters.collections.thinkMs), () => {
      if (!this.#working) return;
      const site = anySite(this.world, this.random);
      if (site) this.act(site);
      this.#later();
    });
  }

  protected act(site: Site): void {
    if (!chance(this.random, 0.65)) this.#push(site);
    else if (this.#blocked().length < BLOCKED_MAX) this.#block(site);
  }

  protected adding(elements: readonly string[]): Transaction {
    return requestOf(call("RPUSH", this.queue, ...elements.map((it) => padded(it, this.random))));
  }

  protected drawWait(): Pick<Sent, "does"> & Pick<Wait, "call" | "type"> {
    const { random, queue } = this;
    const does = pick(random, ["pop", "move"] as const);
    const args = does === "pop" ? ["BLPOP", queue, "0"] : ["BRPOPLPUSH", queue, this.#taken, "0"];
    return { does, call: call(...args) as RedisCall, type: "list" };
  }

  /** The elements that these keys have yet to give out. */
  protected stored(...keys: string[]): readonly string[] {
    const request = requestOf(...keys.map((key) => call("LRANGE", key, "0", "-1")));
    return this.read(request)?.elements ?? [];
  }

  protected execute(site: Site, does: Sent["does"], request: Transaction, elements: string[] = []) {
    const sent: Sent = { does, site, elements, outcome: undefined };
    this.#send(sent, (service) => service.execute(request));
    return sent;
  }

  #push(site: Site): void {
    const length = between(this.random, 1, 2);
    const elements = Array.from({ length }, () => `e${this.#unique++}`);
    this.execute(site, "push", this.adding(elements), elements);
  }

  #block(site: Site): void {
    const { random, queue } = this;
    const { does, ...wait } = this.drawWait();
    const timeoutMs = chance(random, 0.5) ? Infinity : logUniform(random, 1, 2_000);
    const sent: Sent = { does, site, elements: [], outcome: undefined };
    this.#send(sent, (service) => {
      const waiting = service.block({ ...wait, awaited: [queue], timeoutMs });
      sent.cancel = () => waiting.cancel();
      return waiting.answer;
    });
    if (chance(random, 0.7)) return;
    const disconnect = () => site.gate.run(() => sent.cancel?.());
    this.world.clock.after(logUniform(random, 0.1, 1_000), disconnect);
  }

  /** Retries until it succeeds. */
  protected read(request: Transaction): Sent | undefined {
    const world = this.world;
    let read: Sent | undefined;
    const isRead = world.pollUntil(() => {
      if (read?.outcome === "ok") return true;
      const site = read && isOpen(read) ? undefined : anySite(world, this.random);
      if (site === undefined) return false;
      read = this.execute(site, "read", request);
      return false;
    }, PROGRESS_MS);
    if (!isRead) world.broken("progress", "the lists of the blocked clients could not be read");
    return read;
  }

  #send(sent: Sent, perform: (to: Service) => Promise<TransactionAnswer | undefined>): void {
    const { name, gate, service } = sent.site;
    this.sent.push(sent);
    const ask = async () => {
      try {
        const answer = await perform(service as Service);
        if (!gate.alive) return;
        sent.outcome = "ok";
        sent.replies = answer?.results.map(({ value }) => value ?? "") ?? [];
        if (sent.elements.length === 0) sent.elements = sent.replies.join().match(/^e\d+/gm) ?? [];
      } catch (error) {
        if (!gate.alive) return;
        const isExpected = isClientError(error);
        sent.outcome = isExpected && error.outcome === "refused" ? "refused" : "unknown";
        if (!isExpected) this.world.unexpectedError(name, error);
      }
    };
    gate.run(() => void ask());
  }

  #blocked(): Sent[] {
    return this.sent.filter((sent) => isWait(sent) && isOpen(sent));
  }
}

type Service = NonNullable<Site["service"]>;

function isOpen({ outcome, site }: Sent): boolean {
  return outcome === undefined && site.gate.alive;
}

function isWait({ does }: Sent): boolean {
  return does === "pop" || does === "move";
}

/** `stored` has the elements that both lists hold in the end. */
function findFault(all: readonly Sent[], stored: readonly string[]): string | undefined {
  const elementsOf = (kind: Sent["does"], ...outcomes: Sent["outcome"][]) =>
    all.flatMap((one) => (one.does === kind && outcomes.includes(one.outcome) ? one.elements : []));
  const [popped, moved] = [elementsOf("pop", "ok"), elementsOf("move", "ok")];
  const found = [...popped, ...stored];
  const isRepeated = (element: string, at: number, list: string[]) => list.indexOf(element) < at;
  const twice = found.find(isRepeated) ?? moved.find(isRepeated);
  if (twice !== undefined) return `${twice} was given out twice, or is also still queued`;
  const pushed = new Set(elementsOf("push", "ok", "unknown", undefined));
  const refused = found.find((element) => !pushed.has(element));
  if (refused !== undefined) return `${refused} exists although its push was refused`;
  const unmoved = moved.find((element) => !stored.includes(element));
  if (unmoved !== undefined) return `${unmoved} was moved, but is in neither list`;
  const lost = elementsOf("push", "ok").filter((element) => !found.includes(element));
  const inDoubt = all.filter(
    (one) => one.does === "pop" && (one.outcome ?? "unknown") === "unknown",
  );
  if (lost.length <= inDoubt.length) return undefined;
  return `no client was given ${lost.join(", ")}, and only ${inDoubt.length} pops are in doubt`;
}
