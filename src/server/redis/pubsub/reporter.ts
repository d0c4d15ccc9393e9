/** Tells the other nodes about this node's subscriptions, and whether it is publishing. */
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { Peers } from "#core/contracts/interfaces/peers.ts";
import { KINDS, type Kind } from "./envelope.ts";
import { type Activity, type Audience, encodeReport, type Subscription } from "./reports.ts";

/** A node is quiet after a period of this length without a published message. */
export const QUIET_MS = 250;
/** Reports go on for this many checks after the last sign that someone needs them. */
const NEEDED_CHECKS = 10;
/** The most subscriptions in one report, which bounds the work of a turn at both ends. */
const CHANGES_MAX = 500;

export interface ReporterParts {
  readonly peers: Pick<Peers, "broadcast" | "tellEach" | "room">;
  readonly clock: ProcessClock;
  readonly local: Readonly<Record<Kind, ReadonlyMap<string, ReadonlySet<{ prefix: string }>>>>;
  hasSubscribers(): boolean;
  /** See `Status.publishers`. */
  publishers(): readonly string[];
}

export class Reporter {
  readonly #parts: ReporterParts;
  /** The names whose subscribers have changed since they were last sent. */
  readonly #changed = {
    channel: new Set<string>(),
    shard: new Set<string>(),
    pattern: new Set<string>(),
  } as const;
  /** The rest of the list of all subscriptions, while it is being sent. */
  #list: Iterator<Subscription, void> | undefined;
  #isListWanted = false;
  #isSending = false;
  #serial = 0;
  #activity: Activity = "idle";
  #hasPublished = false;
  #checksLeft = 0;

  constructor(parts: ReporterParts) {
    this.#parts = parts;
  }

  changed(kind: Kind, name: string): void {
    this.#changed[kind].add(name);
    this.#sendSoon();
  }

  listAll(): void {
    this.#isListWanted = true;
    this.#sendSoon();
  }

  /** Keeps the periodic reports going, from which subscribers' nodes learn of missed messages. */
  needed(): void {
    this.#checksLeft = NEEDED_CHECKS;
    if (this.#activity === "idle") this.#report("quiet");
  }

  /** Call it before each message, so that the others know if this node fails while it publishes. */
  publishing(): void {
    this.#hasPublished = true;
    if (this.#activity === "publishing") return;
    this.#report("publishing");
    this.#parts.clock.after(QUIET_MS, this.#checkQuiet);
  }

  /** Call it every second. */
  check(): void {
    if (this.#activity === "publishing" || this.#parts.hasSubscribers()) this.needed();
    if (this.#activity !== "idle") this.#report(--this.#checksLeft > 0 ? this.#activity : "idle");
  }

  /** Says that no message is missing although the links will close now. */
  close(): void {
    if (this.#activity !== "idle") this.#report("idle");
  }

  readonly #checkQuiet = (): void => {
    if (this.#activity !== "publishing") return;
    this.#checksLeft = NEEDED_CHECKS;
    if (this.#hasPublished) this.#parts.clock.after(QUIET_MS, this.#checkQuiet);
    else this.#report("quiet");
    this.#hasPublished = false;
  };

  #report(activity: Activity): void {
    const { peers, clock } = this.#parts;
    this.#activity = activity;
    const status = {
      activity,
      hasSubscribers: this.#parts.hasSubscribers(),
      serial: this.#serial,
      publishers: this.#parts.publishers(),
    };
    peers.tellEach("subscriptions", (missedAtMs) => {
      const missed =
        missedAtMs === undefined
          ? undefined
          : { id: `${missedAtMs}`, ageMs: clock.nowMs() - missedAtMs };
      return encodeReport({ type: "status", ...status, missed });
    });
  }

  #sendSoon(): void {
    if (!this.#isSending) this.#parts.clock.endOfTurn(this.#send);
    this.#isSending = true;
  }

  readonly #send = (): void => {
    const { peers, clock } = this.#parts;
    const startsList = this.#isListWanted && this.#list === undefined;
    if (startsList) {
      this.#isListWanted = false;
      this.#list = this.#all();
    }
    const subscriptions = this.#unsent().take(CHANGES_MAX).toArray();
    const changes = { serial: ++this.#serial, startsList, subscriptions };
    peers.broadcast("subscriptions", encodeReport({ type: "changes", ...changes }));
    this.#isSending = subscriptions.length === CHANGES_MAX || this.#isListWanted;
    if (!this.#isSending) return;
    const goOn = () => clock.scheduler.inOwnTurn(this.#send);
    if (peers.room()?.then(goOn) === undefined) goOn();
  };

  *#unsent(): Generator<Subscription, void> {
    for (const kind of KINDS) {
      for (const name of this.#changed[kind]) {
        this.#changed[kind].delete(name);
        yield this.#subscription(kind, name);
      }
    }
    // A for-of loop would close the list when the report is full.
    for (let step = this.#list?.next(); step?.done === false; step = this.#list?.next()) {
      yield step.value;
    }
    this.#list = undefined;
  }

  *#all(): Generator<Subscription, void> {
    for (const kind of KINDS) {
      for (const name of this.#parts.local[kind].keys()) yield this.#subscription(kind, name);
    }
  }

  #subscription(kind: Kind, name: string): Subscription {
    return { kind, name, audience: this.#audienceOf(kind, name) };
  }

  #audienceOf(kind: Kind, name: string): Audience {
    const recipients = this.#parts.local[kind].get(name);
    if (recipients === undefined) return [];
    // The name of a channel was checked against the prefix when the client subscribed.
    if (kind !== "pattern") return [["", recipients.size]];
    const counts = new Map<string, number>();
    for (const { prefix } of recipients) counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
    return [...counts];
  }
}
