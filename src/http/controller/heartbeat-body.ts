/**
 * Validates the body of a heartbeat. A kvnode worker sends every field. For compatibility, only
 * `id` and `address` are required, and the other fields have defaults. Unknown fields are ignored.
 */

import type { DiskStatus } from "../../api/disk.ts";
import {
  type FollowerReport,
  HEARTBEAT_PROTOCOL,
  type Heartbeat,
  type LeadReport,
  type ReplicaReport,
} from "../../api/heartbeat.ts";
import { withoutHttps } from "../../base/loopback.ts";
import { invalidRequest } from "../request/body.ts";

/** Used if a heartbeat has no settings. These are a worker's defaults. */
const DEFAULT_SETTINGS = { partitions: 64, replicas: 3, writeQuorum: 2 };

/** The same limits as for the corresponding settings. */
const PARTITIONS_MAX = 65_536;
const REPLICAS_MAX = 31;
const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const ADDRESS_CHARACTERS_MAX = 300;
/**
 * More than the members and learners of any partition. Reports are retained, so they need a limit.
 */
const FOLLOWERS_MAX = 1_000;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Parses a heartbeat from JSON text. Throws `invalid_request` with the name of the invalid field.
 */
export function readHeartbeat(text: string): Heartbeat {
  const fields = asFields(parse(text), "The heartbeat");
  const protocol = fields.protocol ?? HEARTBEAT_PROTOCOL;
  if (protocol !== HEARTBEAT_PROTOCOL) {
    throw invalidRequest(
      `This controller uses heartbeat protocol version ${HEARTBEAT_PROTOCOL}, but the ` +
        `worker uses ${show(protocol)}; run the same kvnode version on both.`,
      { field: "protocol" },
    );
  }
  return {
    protocol: HEARTBEAT_PROTOCOL,
    build: wholeIn(fields, "build", { max: Number.MAX_SAFE_INTEGER, fallback: 1 }),
    peerProtocol: wholeIn(fields, "peerProtocol", { max: Number.MAX_SAFE_INTEGER, fallback: 0 }),
    featureLevelMax: wholeIn(fields, "featureLevelMax", { max: 255, fallback: 0 }) || undefined,
    id: nameIn(fields, "id"),
    address: addressIn(fields),
    cluster: fields.cluster == null ? "" : nameIn(fields, "cluster"),
    instance: textIn(fields, "instance", ""),
    clusterId: fields.clusterId == null ? undefined : textIn(fields, "clusterId", ""),
    settings: settingsIn(fields),
    mapVersion: wholeIn(fields, "mapVersion", { max: Number.MAX_SAFE_INTEGER, fallback: 0 }),
    stopping: booleanIn(fields, "stopping", false),
    disk: fields.disk == null ? undefined : diskOf(fields.disk),
    copies: listIn(fields, "copies", PARTITIONS_MAX).map(copyOf),
    complete: booleanIn(fields, "complete", false),
  };
}

function parse(text: string): unknown {
  if (text.trim() === "") {
    throw invalidRequest('The body is empty; send {"id": …, "address": …}.');
  }
  try {
    return JSON.parse(text);
  } catch {
    throw invalidRequest('The body is not JSON; send {"id": …, "address": …}.');
  }
}

function nameIn(fields: Fields, name: string): string {
  const value = fields[name];
  if (typeof value === "string" && NAME.test(value)) return value;
  throw invalidField(name, "1 to 64 letters, digits, dots, hyphens and underscores", value);
}

/** Returns the address as `http://host:port`, the form that workers use for themselves. */
function addressIn(fields: Fields): string {
  const value = fields.address;
  const text = typeof value === "string" ? withoutHttps(value).replace(/\/$/, "") : "";
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const bare =
    url?.protocol === "http:" &&
    /^http:\/\/[^/\\?#@\s]+$/i.test(text) &&
    url.hostname !== "" &&
    url.port !== "0" &&
    text.length <= ADDRESS_CHARACTERS_MAX;
  if (bare) return text;
  throw invalidField("address", "the worker's own URL, such as http://worker1:8001", value);
}

function settingsIn(fields: Fields): Heartbeat["settings"] {
  if (fields.settings == null) return DEFAULT_SETTINGS;
  const given = asFields(fields.settings, 'The field "settings"');
  const read = (name: keyof typeof DEFAULT_SETTINGS, max: number) =>
    wholeIn(given, name, { min: 1, max, fallback: DEFAULT_SETTINGS[name] });
  return {
    partitions: read("partitions", PARTITIONS_MAX),
    replicas: read("replicas", REPLICAS_MAX),
    writeQuorum: read("writeQuorum", REPLICAS_MAX),
  };
}

function diskOf(value: unknown): DiskStatus {
  const fields = asFields(value, 'The field "disk"');
  return { commitMs: numberIn(fields, "commitMs"), slow: booleanIn(fields, "slow") };
}

function copyOf(value: unknown): ReplicaReport {
  const fields = asFields(value, "A report in copies");
  return {
    partition: wholeIn(fields, "partition", { max: PARTITIONS_MAX - 1 }),
    copy: wholeIn(fields, "copy", { max: Number.MAX_SAFE_INTEGER }),
    blank: booleanIn(fields, "blank"),
    synced: wholeIn(fields, "synced", { max: Number.MAX_SAFE_INTEGER }),
    leads: fields.leads == null ? undefined : leadOf(fields.leads),
  };
}

function leadOf(value: unknown): LeadReport {
  const fields = asFields(value, "leads");
  return {
    generation: wholeIn(fields, "generation", { max: Number.MAX_SAFE_INTEGER }),
    epoch: numberIn(fields, "epoch"),
    open: booleanIn(fields, "open"),
    founded: booleanIn(fields, "founded"),
    possibleLosses: wholeIn(fields, "possibleLosses", { max: Number.MAX_SAFE_INTEGER }),
    followers: listIn(fields, "followers", FOLLOWERS_MAX).map(followerOf),
  };
}

function followerOf(value: unknown): FollowerReport {
  const fields = asFields(value, "A report in followers");
  return {
    worker: nameIn(fields, "worker"),
    copy: wholeIn(fields, "copy", { max: Number.MAX_SAFE_INTEGER }),
    connected: booleanIn(fields, "connected"),
    synced: booleanIn(fields, "synced"),
    lagEntries: numberIn(fields, "lagEntries"),
    lagging: booleanIn(fields, "lagging", false),
  };
}

function asFields(value: unknown, what: string): Fields {
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw invalidRequest(`${what} must be a JSON object, but is ${show(value)}.`);
}

function listIn(fields: Fields, name: string, max: number): readonly unknown[] {
  const value = fields[name] ?? [];
  if (Array.isArray(value) && value.length <= max) return value;
  throw invalidField(name, `a list of at most ${max} items`, value);
}

function textIn(fields: Fields, name: string, fallback: string): string {
  const value = fields[name] ?? fallback;
  if (typeof value === "string" && value.length <= 64) return value;
  throw invalidField(name, "a string of at most 64 characters", value);
}

function booleanIn(fields: Fields, name: string, fallback?: boolean): boolean {
  const value = fields[name] ?? fallback;
  if (typeof value === "boolean") return value;
  throw invalidField(name, "true or false", value);
}

function numberIn(fields: Fields, name: string): number {
  const value = fields[name];
  if (typeof value === "number" && Number.isFinite(value) && value >= 0) return value;
  throw invalidField(name, "a non-negative number", value);
}

interface Limits {
  readonly min?: number;
  readonly max: number;
  /** The default for a missing field. If undefined, the field is required. */
  readonly fallback?: number;
}

function wholeIn(fields: Fields, name: string, { min = 0, max, fallback }: Limits): number {
  const value = fields[name] ?? fallback;
  if (Number.isInteger(value) && Number(value) >= min && Number(value) <= max) {
    return Number(value);
  }
  throw invalidField(name, `a whole number from ${min} to ${max}`, value);
}

function invalidField(field: string, allowed: string, value: unknown) {
  return invalidRequest(`The field "${field}" must be ${allowed}, but is ${show(value)}.`, {
    field,
  });
}

/** Formats a received value, truncated for use in an error message. */
function show(value: unknown): string {
  if (value === undefined) return "missing";
  const text = JSON.stringify(value);
  return text.length > 64 ? `${text.slice(0, 64)}…` : text;
}
