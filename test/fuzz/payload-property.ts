/** Damaged payloads for RESTORE. Their checksums are repaired, so that they reach the decoder. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { checkLoad } from "#core/contracts/requests/check-load.ts";
import { commandOf } from "#server/redis/commands/table/table.ts";
import { exceedsLimit } from "#server/redis/resp/errors.ts";
import { toBytes } from "#server/redis/resp/reply.ts";
import { Counts } from "#server/redis/session/counts.ts";
import { type Call, Scratch } from "#server/redis-aof/scratch.ts";
import { RdbInput } from "#server/redis-files/rdb/input.ts";
import { encodingsOf } from "#server/redis-files/rdb/read-collections.ts";
import { operationsOf } from "#server/redis-files/record-operations.ts";
import { bulk, OK } from "../redis/wire.ts";
import { payloadIn, sealed } from "../support/data/dump-payloads.ts";
import { SAMPLES, ScratchRdb, sampleFile } from "../support/data/rdb-files.ts";
import { arbitraryEdits, edited } from "./rdb-property.ts";

const maxValueBytes = 1024 * 1024;
const server = { maxValueBytes, counts: new Counts(), service: {} };
const session = { protocol: 2, database: 0, token: undefined, server } as const;

/** Cuts the values out of a real server's file, where each has its key after its type. */
function valuesIn(file: Buffer) {
  using scratch = new ScratchRdb();
  const { records, version } = scratch.read(file);
  let end = 0;
  return records.flatMap((record) => {
    if (record.kind !== "string" && record.kind !== "members") return [];
    const name = String.fromCharCode(record.key.length) + record.key;
    const at = file.indexOf(name, end, "latin1");
    const code = file.readUInt8(at - 1);
    const input = new RdbInput(file, at + name.length, Infinity);
    const [, read] = encodingsOf(version)[code] ?? [];
    if (read === undefined) input.skipString();
    else read(input).toArray();
    end = input.offset;
    return { version, body: Buffer.of(code, ...file.subarray(at + name.length, end)) };
  });
}

export const SAMPLE_VALUES = SAMPLES.map(sampleFile).flatMap(valuesIn);

export const arbitraryPayload = fc
  .tuple(fc.constantFrom(...SAMPLE_VALUES), arbitraryEdits)
  .map(([{ body, version }, edits]) => sealed(edited(body, edits), version));

/**
 * Throws unless a refused payload leaves the key as it was, and an accepted one gives a value that
 * a backup, DUMP and RESTORE can carry.
 */
export function tryRestore(payload: string): "accepted" | "refused" {
  const scratch = new Scratch(0);
  const run = (...args: string[]) => {
    const command = commandOf(args) as Call["command"];
    return toBytes(scratch.run({ command, args, session }));
  };
  run("SET", "key", "old");
  let reply: string;
  try {
    reply = run("RESTORE", "key", "0", payload, "REPLACE");
  } catch (error) {
    if (exceedsLimit(error)) return "refused";
    throw error;
  }
  if (reply !== OK) {
    assert.match(reply, /^-ERR Bad data format/);
    assert.equal(run("GET", "key"), bulk("old"));
    return "refused";
  }
  for (const operation of scratch.records().flatMap(operationsOf)) {
    if (operation.do === "load") checkLoad(operation, maxValueBytes);
  }
  const dumped = run("DUMP", "key");
  // All fields of a hash may have expired.
  if (dumped === "$-1\r\n") assert.equal(run("HGETALL", "key"), "*0\r\n");
  else {
    assert.equal(run("RESTORE", "copy", "0", payloadIn(dumped)), OK);
    assert.equal(run("DUMP", "copy"), dumped);
  }
  return "accepted";
}
