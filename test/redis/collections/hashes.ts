import * as fc from "fast-check";
import { times } from "../wire.ts";
import {
  key,
  line,
  member,
  of,
  often,
  type RandomCommands,
  some,
  type Words,
} from "./random-lines.ts";

const value = of("1|-7|1.5|x||9223372036854775807|007|\xfe");

export const HASHES: RandomCommands = {
  command: fc.oneof(
    often(line(of("HSET|HMSET"), key, some(line(member, value)))),
    line(of("HSET|HMSET|HSETNX|HINCRBY|HINCRBYFLOAT"), key, member, value),
    line(of("HINCRBY|HINCRBYFLOAT"), key, member, of("1|-2|1e2|inf|nan|0.25")),
    line(of("HSET|HMSET"), key, of("a b c")),
    line(of("HGET|HEXISTS|HSTRLEN"), key, member),
    line(of("HMGET|HDEL"), key, some(member)),
    line(of("HLEN|HKEYS|HVALS|HGETALL"), key),
    line(of("HRANDFIELD"), key, of("0|99|x|99 y|0 WITHVALUES|99 WITHVALUES")),
    line(
      of("HSCAN"),
      key,
      of("0 COUNT 99|0 MATCH [ab] COUNT 99|0 COUNT 0|x|0 TYPE hash|0 NOVALUES COUNT 99"),
    ),
  ),
  dump: (name) => `HGETALL ${name}`,
};

const counted = (item: Words, width = 1) =>
  some(item).map((all) => `FIELDS ${all.split(" ").length / width} ${all}`);
const MISCOUNTED = of(
  "FIELDS 2 a|FIELDS 1 a b|FIELDS 0 a|FIELDS x a|FIELD 1 a|FIELDS 1 a FIELDS 1 b",
);
const fields = fc.oneof(often(counted(member), 12), MISCOUNTED);
/** Relative times would make GT and LT depend on timing, and the replies of HEXPIRETIME too. */
const seconds = of("4000000000|4000000000|4000000001|4000000500|1|0|-1|x|99999999999");
const expiry = fc.oneof(
  often(line(of("EXAT"), seconds)),
  of("PXAT 4000000000001|EX 0|PX 0|PX -1|PERSIST|KEEPTTL|EXAT 1 PX 1|FNX|fxx|FNX FXX|FXX KEEPTTL"),
);

export const FIELD_TTLS: RandomCommands = {
  ...HASHES,
  command: fc.oneof(
    often(line(of("HSET"), key, some(line(member, value))), 2),
    line(of("HSETNX|HINCRBY|HINCRBYFLOAT"), key, member, of("1")),
    line(of("HMGET|HDEL"), key, some(member)),
    line(of("HLEN|HGETALL|HKEYS"), key),
    of("HRANDFIELD @a 99|HSCAN @a 0 COUNT 99"),
    often(line(of("HEXPIREAT"), key, seconds, fields), 2),
    often(line(of("HEXPIREAT"), key, seconds, of("NX|XX|GT|lt|NX NX|GT LT|x"), fields), 2),
    line(of("HPEXPIREAT"), key, of("4000000000000|4000000000001"), of("GT|LT"), fields),
    line(of("HEXPIRE|HPEXPIRE"), key, of("0|-1|9223372036854775807"), fields),
    often(line(of("HEXPIRETIME|HPEXPIRETIME|HPEXPIRETIME|HPERSIST"), key, fields)),
  ),
};

const numbered = (from: number, count: number) => times(count, (at) => `f${from + at}`);
/** Runs of up to 150 of 400 fields, so that a hash stays within the limits for packing. */
const run = fc
  .tuple(fc.nat(250), fc.constantFrom(1, 2, 40, 150))
  .map(([from, count]) => numbered(from, count));
const runOfFields = run.map((names) => `FIELDS ${names.length} ${names.join(" ")}`);

export const MANY_FIELD_TTLS: RandomCommands = {
  ...HASHES,
  command: fc.oneof(
    often(
      line(
        of("HSET"),
        key,
        run.map((names) => names.map((name) => `${name} 1`).join(" ")),
      ),
      2,
    ),
    line(of("HINCRBY"), key, of("f0|f99|f250"), of("1")),
    line(of("HDEL"), key, of("f0|f99 f100 f101|f250")),
    line(of("HKEYS|HGETALL"), key),
    of("HSCAN @a 0 COUNT 1|HRANDFIELD @a 999"),
    often(line(of("HEXPIREAT"), key, seconds, runOfFields), 2),
    line(of("HEXPIREAT"), key, seconds, of("NX|XX|GT|LT"), runOfFields),
    line(of("HPEXPIRETIME|HPERSIST"), key, runOfFields),
  ),
};

export const NEWER_FIELDS: RandomCommands = {
  ...HASHES,
  reference: "Redis 8",
  command: fc.oneof(
    often(line(of("HSET"), key, some(line(member, value))), 2),
    often(line(of("HPEXPIRETIME"), key, counted(member)), 2),
    often(line(of("HGETDEL|HGETEX"), key, fields), 2),
    often(line(of("HGETEX"), key, expiry, fields), 2),
    often(line(of("HSETEX"), key, expiry, counted(line(member, value), 2))),
    line(of("HSETEX"), key, fc.oneof(MISCOUNTED, counted(line(member, value), 2))),
  ),
};
