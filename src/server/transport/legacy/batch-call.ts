/** Encodes transactions as `POST /batch` requests to the leader, and decodes the responses. */

import { formatDuration, readMs } from "#base/duration.ts";
import { elementTexts, memberTexts } from "#base/json-text.ts";
import type { Operation, Result } from "#core/contracts/operations.ts";
import type { Condition, Transaction, TransactionAnswer } from "#core/contracts/transaction.ts";
import { toJson, valueIn } from "#core/entries/value.ts";
import { readVersion } from "../read-entry.ts";

export function batchBody({ conditions, operations }: Transaction): string {
  return `{"if":[${conditions.map(conditionText)}],"do":[${operations.map(operationText)}]}`;
}

function conditionText({ value, ...others }: Condition): string {
  const text = JSON.stringify(others);
  return value === undefined ? text : `${text.slice(0, -1)},"value":${value}}`;
}

function operationText(operation: Operation): string {
  const key = JSON.stringify(operation.key);
  switch (operation.do) {
    case "put": {
      const { value, raw } = toJson(operation);
      return `{"put":${key},"${raw ? "base64" : "value"}":${value}${ttlText(operation)}}`;
    }
    case "add":
      return `{"add":${key},"by":${operation.by}${ttlText(operation)}}`;
    case "renew":
      return `{"renew":${key}${ttlText(operation)}}`;
    default:
      return `{"${operation.do}":${key}}`;
  }
}

function ttlText({ ttlMs }: { readonly ttlMs?: number | null | undefined }): string {
  if (ttlMs === undefined) return "";
  return `,"ttl":${ttlMs === null ? "null" : JSON.stringify(formatDuration(ttlMs))}`;
}

export function readBatchAnswer(body: string): TransactionAnswer {
  const members = memberTexts(body);
  const read = (name: string) => JSON.parse(members.get(name) ?? "null");
  return {
    version: readVersion(read("version")),
    results: elementTexts(members.get("results") ?? "[]").map(readResult),
    acks: read("acks"),
    required: read("required"),
    node: read("node"),
  };
}

function readResult(text: string): Result {
  const members = memberTexts(text);
  const read = (name: string) => JSON.parse(members.get(name) ?? "null");
  const ttlMs = readMs(read("ttl"));
  const existed = members.get("existed");
  return {
    key: read("key"),
    ...valueIn(members),
    version: readVersion(read("version")),
    ...(ttlMs === undefined ? {} : { ttlMs }),
    ...(existed === undefined ? {} : { existed: existed === "true" }),
  };
}
