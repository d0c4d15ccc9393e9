/**
 * A string to which each request appends its own name, so that it lists every application in order.
 * An append returns the new length, which tells which application a reply describes.
 */
import type { Operation } from "#core/contracts/requests/operations.ts";
import {
  type Transaction,
  type TransactionAnswer,
  transactionOf,
} from "#core/contracts/requests/transaction.ts";
import { compareVersions, formatVersion, type Version } from "#core/entries/formats/version.ts";
import type { CallEnd } from "../world/node-call.ts";

/**
 * All but `append` depend on a lock, so that two attempts of a request can have different outcomes.
 * `lock` and `unlock` have preconditions, `try-lock` may write nothing, and `renew` may abort.
 */
export const KINDS = ["append", "lock", "unlock", "try-lock", "renew"] as const;
/** `create` can only be the first request. It reads nothing, so it waits for no key. */
export type Kind = (typeof KINDS)[number] | "create";

export interface LedgerRequest {
  readonly name: string;
  readonly transaction: Transaction;
  /** Undefined while it is in flight. "refused" stands for every reply that denies an effect. */
  outcome?: "ok" | "refused" | "unknown";
  reply?: { readonly length: number; readonly version: Version | null };
}

export class Ledger {
  readonly key: string;
  readonly lockKey: string;
  readonly requests: LedgerRequest[] = [];

  constructor(key: string, lockKey: string) {
    this.key = key;
    this.lockKey = lockKey;
  }

  create(kind: Kind, unversioned = false): LedgerRequest {
    const name = `r${this.requests.length}`;
    const request = { name, transaction: { ...this.#transactionOf(kind, name), unversioned } };
    this.requests.push(request);
    return request;
  }

  /** Describes the first reply that the final value contradicts, if there is one. */
  judge(value: string): string | undefined {
    const applications = Map.groupBy(value.matchAll(/r\d+/g), ([name]) => name);
    for (const { name, outcome, reply } of this.requests) {
      const [first, second] = applications.get(name) ?? [];
      if (second) return `the request ${name} was applied twice`;
      if (first && outcome === "refused") return `${name} was applied, but its reply denies that`;
      if (reply === undefined) continue;
      if (first === undefined) return `${name} was acknowledged, but not applied`;
      const length = first.index + name.length;
      if (reply.length !== length) return `${name} returned ${reply.length} instead of ${length}`;
    }
    return this.#judgeVersions();
  }

  /** A replayed reply must have the version of its application, and not that of a later moment. */
  #judgeVersions(): string | undefined {
    const told = this.requests.flatMap(({ name, transaction, reply }) =>
      reply?.version && !transaction.unversioned ? { name, ...reply, ...reply.version } : [],
    );
    told.sort((one, other) => one.length - other.length);
    const late = told.find((one, at) => compareVersions(one, told[at + 1] ?? one) > 0);
    return (
      late && `${late.name} returned ${formatVersion(late)}, a higher version than a later write`
    );
  }

  #transactionOf(kind: Kind, value: string): Transaction {
    const key = this.lockKey;
    const append = {
      do: "append",
      key: this.key,
      type: "string",
      value,
      bytesMax: 2 ** 20,
    } as const;
    if (kind === "create")
      return transactionOf({ do: "put", key: this.key, type: "string", value });
    const lock: Operation = { do: "put", key, value: "true" };
    const before: Record<typeof kind, Operation[]> = {
      append: [],
      lock: [lock],
      unlock: [{ do: "delete", key }],
      "try-lock": [{ do: "test", key, is: "absent", guards: 2 }, lock],
      renew: [{ do: "renew", key, ttlMs: null }],
    };
    const isConditional = kind === "lock" || kind === "unlock";
    return {
      conditions: isConditional ? [{ key, exists: kind === "unlock" }] : [],
      operations: [...before[kind], append],
    };
  }
}

export function outcomeOf(
  end: CallEnd<TransactionAnswer>,
): Pick<LedgerRequest, "outcome" | "reply"> {
  if (typeof end === "string") return { outcome: end === "no-process" ? "refused" : "unknown" };
  if ("error" in end) {
    return { outcome: end.error.outcome === "indeterminate" ? "unknown" : "refused" };
  }
  const { version, results } = end.answer;
  const appended = results.at(-1);
  if (appended?.failed) return { outcome: "refused" };
  return { outcome: "ok", reply: { length: Number(appended?.value ?? "r0".length), version } };
}
