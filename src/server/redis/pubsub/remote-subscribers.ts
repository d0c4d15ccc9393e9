/** The subscriptions that the other nodes last reported. They are only counted, never routed by. */
import type { ChannelKind, Kind } from "./envelope.ts";
import { PATTERN_WEIGHT_MAX, Patterns, weightOf } from "./patterns.ts";
import type { Audience, Changes, Status, Subscription } from "./reports.ts";

/** The approximate memory of a reported subscription apart from its name. */
const ENTRY_BYTES = 96;
/** After this many status reports, there may be room for subscriptions that were left out. */
const RETRY_STATUSES = 60;

/** One node's subscriptions. */
class Table {
  /** The number of subscribers. For a pattern, it depends on the channel. */
  readonly channel = new Map<string, number>();
  readonly shard = new Map<string, number>();
  readonly pattern = new Map<string, Audience>();
  readonly patterns = new Patterns();
  bytes = 0;
  serial = 0;
  /** Whether a report was lost, so that the table is wrong until the node lists everything. */
  hasGap = false;
  /** Whether a subscription was left out for lack of room. */
  isPartial = false;
  statusesWhilePartial = 0;

  count(kind: ChannelKind, channel: string): number {
    let count = this[kind].get(channel) ?? 0;
    if (kind === "channel" && this.pattern.size > 0) {
      for (const pattern of this.patterns.matching(channel)) {
        count += sizeOf(this.pattern.get(pattern) ?? [], channel);
      }
    }
    // A publisher may give up or resend at 0, so that must be certain.
    return count === 0 && this.isPartial ? 1 : count;
  }

  set({ kind, name, audience }: Subscription): void {
    if (!this[kind].has(name)) {
      this.bytes += ENTRY_BYTES + name.length;
      if (kind === "pattern") this.patterns.add(name);
    }
    if (kind === "pattern") this.pattern.set(name, audience);
    else this[kind].set(name, sizeOf(audience, name));
  }

  delete({ kind, name }: Subscription): void {
    if (!this[kind].delete(name)) return;
    this.bytes -= ENTRY_BYTES + name.length;
    if (kind === "pattern") this.patterns.delete(name);
  }
}

export class RemoteSubscribers {
  /** By the process that has reported them. */
  readonly #tables = new Map<string, Table>();
  readonly #bytesMax: number;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** How often the other nodes would deliver a message. */
  deliveries(kind: ChannelKind, channel: string): number {
    if (this.#tables.size === 0) return 0;
    let count = 0;
    for (const table of this.#tables.values()) count += table.count(kind, channel);
    return count;
  }

  /** The subscribers of a channel, without patterns. */
  count(kind: ChannelKind, channel: string): number {
    return this.#tables.values().reduce((sum, table) => sum + (table[kind].get(channel) ?? 0), 0);
  }

  /** A name is repeated for each node that has it. */
  *names(kind: Kind): Generator<string> {
    for (const table of this.#tables.values()) yield* table[kind].keys();
  }

  apply(from: string, { serial, startsList, subscriptions }: Changes): void {
    let table = this.#tables.get(from) ?? new Table();
    table.hasGap ||= serial !== table.serial + 1;
    if (startsList && table.hasGap) table = new Table();
    table.serial = serial;
    this.#tables.set(from, table);
    const others = [...this.#tables.values()].filter((other) => other !== table);
    const bytesMax = this.#bytesMax - others.reduce((sum, { bytes }) => sum + bytes, 0);
    const weightMax =
      PATTERN_WEIGHT_MAX - others.reduce((sum, one) => sum + one.patterns.weight, 0);
    for (const subscription of subscriptions) {
      const { kind, name, audience } = subscription;
      const weight = kind === "pattern" ? weightOf(name) : 0;
      const fits = table.bytes < bytesMax && table.patterns.weight + weight <= weightMax;
      if (audience.length === 0) table.delete(subscription);
      else if (fits || table[kind].has(name)) table.set(subscription);
      else table.isPartial = true;
    }
  }

  /** Whether this node must ask the sender for the list of all its subscriptions. */
  needsList(from: string, { serial }: Status): boolean {
    const table = this.#tables.get(from);
    if (table === undefined) return serial > 0;
    table.hasGap ||= serial !== table.serial;
    table.hasGap ||= table.isPartial && ++table.statusesWhilePartial >= RETRY_STATUSES;
    return table.hasGap;
  }

  forget(from: string): void {
    this.#tables.delete(from);
  }
}

function sizeOf(audience: Audience, channel: string): number {
  let size = 0;
  for (const [prefix, count] of audience) if (channel.startsWith(prefix)) size += count;
  return size;
}
