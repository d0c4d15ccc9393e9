/** The records in which etcd and Consul export a key. Their values are bytes in base64. */

import { isBinaryKey } from "#base/encoding/binary-keys.ts";
import { valueFromBytes } from "#base/encoding/value-bytes.ts";
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import { showKeyBytes } from "../io/quote.ts";
import { decodeBase64, keyBytesProblem } from "./check-entries.ts";
import { type FileEntry, type InputFile, selectsColumns, WrongFile } from "./input-file.ts";
import { fieldOf, type JsonRecord } from "./json-record.ts";

/** The names of a store's fields. */
interface ForeignStore {
  readonly name: "etcd" | "Consul";
  /** The fields that identify its records, besides the key. */
  readonly signature: readonly string[];
  /**
   * If set, a record matches only if it has no fields besides these. This is needed when the fields
   * in `signature` are too common to identify the store.
   */
  readonly only?: readonly string[];
  readonly key: string;
  readonly value: string;
  /** The field that ties a key to a lease or session, whose end deletes or unlocks the key. */
  readonly lease?: string;
  readonly flags?: string;
}

const STORES: readonly ForeignStore[] = [
  // etcdctl get -w json, and the gRPC gateway.
  { name: "etcd", signature: ["mod_revision"], key: "key", value: "value", lease: "lease" },
  // consul kv export.
  {
    name: "Consul",
    signature: ["flags", "value"],
    only: ["key", "flags", "value", "namespace", "partition"],
    key: "key",
    value: "value",
    flags: "flags",
  },
  // GET /v1/kv/?recurse.
  {
    name: "Consul",
    signature: ["ModifyIndex", "Value"],
    key: "Key",
    value: "Value",
    lease: "Session",
    flags: "Flags",
  },
];

/** The store that wrote this record, if it is one of those above. */
export function foreignStoreOf({ fields }: JsonRecord): ForeignStore | undefined {
  const hasOnly = (names: readonly string[]) => [...fields.keys()].every((n) => names.includes(n));
  return STORES.find(
    ({ key, signature, only }) =>
      signature.every((name) => fields.has(name)) && fields.has(key) && (!only || hasOnly(only)),
  );
}

/**
 * Converts a record to an entry. Returns undefined for a key that --skip-unsupported leaves out;
 * without that option it is an error.
 */
export function foreignEntry(
  file: InputFile,
  record: JsonRecord,
  store: ForeignStore,
): FileEntry | undefined {
  const { options, notes } = file;
  const { at } = record;
  const fail = (problem: string) => new WrongFile(problem, at);
  const looks = `this looks like an export of ${store.name}`;
  const otherwise = `or remove the field "${store.signature[0]}" if it is not one.`;
  if (selectsColumns(options)) throw fail(`${looks}; omit the column options, ${otherwise}`);
  const keyField = fieldOf(record, store.key);
  const isPlainKey = store.name === "Consul" && typeof keyField === "string";
  const key = isPlainKey ? Buffer.from(keyField) : decodeBase64(keyField);
  // Both stores leave out an empty value, or write null.
  const value = decodeBase64(fieldOf(record, store.value) ?? "");
  if (key === undefined || value === undefined) {
    const what = `its ${key ? "value" : "key"} is not base64`;
    throw fail(`${looks}, but ${what}; export it again, ${otherwise}`);
  }
  const isLeased = isSet(record, store.lease);
  const keyProblem = keyBytesProblem(key);
  const leaseProblem = isLeased && options.leaseTtl === undefined;
  const problem =
    keyProblem ?? (leaseProblem ? `the key has a ${store.lease?.toLowerCase()}` : undefined);
  if (problem !== undefined) {
    if (options.skipUnsupported) return void file.skipped.add(key, problem);
    const advice = keyProblem
      ? "; use"
      : ", and its TTL is not in the export; use --lease-ttl 60s to let such keys expire, or";
    throw fail(`${showKeyBytes(key)}: ${problem}${advice} --skip-unsupported to leave them out.`);
  }
  notes.add(`Read as an export of ${store.name}, with values in base64.`);
  if (isSet(record, store.flags)) {
    notes.add("Some keys have Consul flags; kvnode stores their values without the flags.");
  }
  if (store.name === "Consul" && value.length === 0 && key.toString().endsWith("/")) {
    notes.add('Consul folders become keys that end with "/" and hold an empty string.');
  }
  const expiry = isLeased && options.leaseTtl !== undefined && { ttl: `${options.leaseTtl}ms` };
  const name = keyOfBytes(key.toString("latin1"));
  return {
    key: name,
    ...(isBinaryKey(name) && { isBinary: true }),
    ...valueFromBytes(value),
    ...expiry,
    at,
  };
}

function isSet(record: JsonRecord, field: string | undefined): boolean {
  return field !== undefined && ![null, 0, "0", ""].includes(fieldOf(record, field) as never);
}
