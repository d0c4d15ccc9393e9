/**
 * What nodes tell each other about pub/sub without being asked; see DESIGN.md. Reports share the
 * topic `subscriptions` with the questions of `census.ts`. Unknown ones are ignored.
 */
import type { Kind } from "./envelope.ts";

/**
 * What to expect of the sender. If it is `publishing`, messages may be on their way. If it is
 * `quiet`, it says so before it publishes again. If it is `idle`, it also stops reporting.
 */
export type Activity = (typeof ACTIVITIES)[number];
const ACTIVITIES = ["idle", "quiet", "publishing"] as const;

export interface Status {
  readonly type: "status";
  readonly activity: Activity;
  readonly hasSubscribers: boolean;
  /** The serial number of the sender's last `Changes`. */
  readonly serial: number;
  /** The processes whose messages the sender has received since its last check. */
  readonly publishers: readonly string[];
  /** The newest message that the receiver may have missed. `id` is the same in each repetition. */
  readonly missed: { readonly id: string; readonly ageMs: number } | undefined;
}

/** A name with the number of its subscribers, for each prefix to which a token limits them. */
export interface Subscription {
  readonly kind: Kind;
  readonly name: string;
  readonly audience: Audience;
}

export type Audience = readonly (readonly [prefix: string, count: number])[];

export interface Changes {
  readonly type: "changes";
  /** Counts up from 1, so that a receiver notices a loss. */
  readonly serial: number;
  /** Whether every subscription follows, in this report and the next ones. */
  readonly startsList: boolean;
  readonly subscriptions: readonly Subscription[];
}

/** Asks one process to list all its subscriptions. */
export interface ListRequest {
  readonly type: "list";
  readonly instance: string;
}

export type Report = Status | Changes | ListRequest;

export function encodeReport(report: Report): string[] {
  switch (report.type) {
    case "status": {
      const { type, activity, hasSubscribers, serial, publishers, missed } = report;
      const loss = missed ? [missed.id, `${missed.ageMs}`] : [];
      return [type, activity, `${hasSubscribers}`, `${serial}`, publishers.join(" "), ...loss];
    }
    case "changes": {
      const payload = [report.type, `${report.serial}`, `${report.startsList}`];
      for (const { kind, name, audience } of report.subscriptions) {
        payload.push(kind, name, `${audience.length}`);
        for (const [prefix, count] of audience) payload.push(prefix, `${count}`);
      }
      return payload;
    }
    case "list":
      return [report.type, report.instance];
  }
}

export function decodeReport(payload: readonly string[]): Report | undefined {
  const [type, first = "", second, serial, publishers, id, ageMs] = payload;
  switch (type) {
    case "status":
      return {
        type,
        activity: ACTIVITIES.find((one) => one === first) ?? "publishing",
        hasSubscribers: second === "true",
        serial: Number(serial),
        publishers: publishers ? publishers.split(" ") : [],
        missed: id === undefined ? undefined : { id, ageMs: Number(ageMs) },
      };
    case "changes": {
      const subscriptions = [...subscriptionsIn(payload.slice(3))];
      return { type, serial: Number(first), startsList: second === "true", subscriptions };
    }
    case "list":
      return { type, instance: first };
    default:
      return undefined;
  }
}

function* subscriptionsIn(words: readonly string[]): Generator<Subscription> {
  for (let at = 0; at < words.length;) {
    const [kind, name = "", length] = words.slice(at, at + 3);
    const audience: [string, number][] = [];
    for (at += 3; audience.length < Number(length) && at < words.length; at += 2) {
      audience.push([words[at] ?? "", Number(words[at + 1]) || 0]);
    }
    if (kind === "channel" || kind === "shard" || kind === "pattern")
      yield { kind, name, audience };
  }
}
