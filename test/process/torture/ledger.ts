/**
 * Compares the write outcomes that clients received with the nodes' final data. It checks each key
 * separately, by version and without timestamps, as a second check besides the linearizability
 * checker.
 */
import type { Operation } from "#tools/lab/linearizability/history.ts";

/** What is stored under a key. */
export interface StoredValue {
  /** The value as JSON; undefined if the key is absent. */
  readonly value: string | undefined;
  /** For example `"1.42"`; undefined if the key never existed or its tombstone is gone. */
  readonly version: string | undefined;
}

export type Finding = "lost" | "visible refused";

interface Account {
  /** The acknowledged write with the highest version. */
  acknowledged: { readonly value: string | undefined; readonly version: string } | undefined;
  /** The version is unknown if there was no response. */
  readonly indeterminate: {
    readonly value: string | undefined;
    readonly version: string | undefined;
  }[];
}

export class Ledger {
  readonly #accounts = new Map<string, Account>();
  /** Values of refused writes. */
  readonly #refused = new Set<string>();

  get keys(): readonly string[] {
    return [...this.#accounts.keys()];
  }

  /** Records a completed write or delete, given its response body. */
  note({ key, kind, value, outcome }: Operation, body: string): void {
    if (kind === "read") return;
    const account = this.#account(key);
    if (outcome === "refused") {
      if (value !== undefined) this.#refused.add(value);
    } else if (outcome === "unknown") {
      account.indeterminate.push({ value, version: versionIn(body) });
    } else {
      const version = versionIn(body);
      if (version === undefined) throw new Error(`an acknowledgement without a version: ${body}`);
      const last = account.acknowledged?.version;
      if (last === undefined || isNewer(version, last)) account.acknowledged = { value, version };
    }
  }

  /** Whether the write of this value was refused. */
  isRefused(value: string | undefined): boolean {
    return value !== undefined && this.#refused.has(value);
  }

  /** Returns the violation for this key's stored value, if there is one. */
  check(key: string, stored: StoredValue): { finding: Finding; message: string } | undefined {
    if (this.isRefused(stored.value)) {
      return { finding: "visible refused", message: `${key}: ${format(stored)} was refused` };
    }
    const { acknowledged, indeterminate } = this.#account(key);
    const explained = indeterminate.some(
      ({ value, version }) =>
        value === stored.value &&
        (version === undefined ||
          acknowledged === undefined ||
          isNewer(version, acknowledged.version)),
    );
    if (acknowledged === undefined) {
      return stored.value === undefined || explained
        ? undefined
        : { finding: "lost", message: `${key}: no client wrote ${format(stored)}` };
    }
    const older = stored.version !== undefined && isNewer(acknowledged.version, stored.version);
    if (!older && (stored.value === acknowledged.value || explained)) return undefined;
    const message = `${key}: ${format(acknowledged)} was acknowledged, ${format(stored)} is stored`;
    return { finding: "lost", message };
  }

  #account(key: string): Account {
    const known = this.#accounts.get(key);
    if (known !== undefined) return known;
    const account: Account = { acknowledged: undefined, indeterminate: [] };
    this.#accounts.set(key, account);
    return account;
  }
}

function versionIn(body: string): string | undefined {
  if (body === "") return undefined;
  const { version } = JSON.parse(body) as { version?: unknown };
  return typeof version === "string" ? version : undefined;
}

/** Compares versions by epoch, then by sequence number. */
export function isNewer(version: string, than: string): boolean {
  const [epoch = 0, sequence = 0] = version.split(".").map(Number);
  const [otherEpoch = 0, otherSequence = 0] = than.split(".").map(Number);
  return epoch > otherEpoch || (epoch === otherEpoch && sequence > otherSequence);
}

function format({ value, version }: StoredValue): string {
  return `${(value ?? "(absent)").slice(0, 60)} (version ${version ?? "unknown"})`;
}
