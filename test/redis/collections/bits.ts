import * as fc from "fast-check";
import { CHUNK_BYTES, CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import { times } from "../wire.ts";
import { key, line, member, of, often, type RandomCommands, some } from "./random-lines.ts";

const offset = fc.oneof(often(fc.nat(90).map(String), 20), often(of("700|-1|x|4294967296|#1"), 1));
const index = of("0|0|1|2|3|9|33|70|-1|-1|-2|-9|-40|999|-998|-999|x|9223372036854775807");
const range = fc.oneof(some(index, 4), line(index, index, of("BIT|bit|BYTE|x")));
const type = of("u1|i1|u4|i5|u8|i8|u16|i31|u32|i33|u63|i63|i64");
const place = line(type, fc.oneof(offset, of("#0|#1|#3")));
const amount = of("0|1|-1|7|-8|127|128|-129|65535|4294967296|-4611686018427387904");
const field = fc.oneof(
  line(of("GET|get"), place),
  line(of("SET|INCRBY"), place, amount),
  line(of("INCRBY"), place, of("1|9223372036854775807|-9223372036854775807")),
  line(of("OVERFLOW"), of("WRAP|SAT|sat|FAIL")),
);
const oddField = of(
  "GET u64 0|GET i65 0|GET i0 0|GET U8 0|GET u08 0|GET u8|GET u8 #|GET u8 #536870912|" +
    "GET i64 4294967295|SET u8 0|SET u8 0 x|OVERFLOW|OVERFLOW x|x",
);

export const BITMAPS: RandomCommands = {
  command: fc.oneof(
    often(line(of("SETBIT"), key, offset, of("1|1|1|0|0|2"))),
    line(of("GETBIT"), key, offset),
    line(of("BITCOUNT|BITFIELD|PERSIST"), key),
    often(line(of("BITCOUNT"), key, range), 2),
    line(of("BITPOS"), key, of("0|1|2|x")),
    often(line(of("BITPOS"), key, of("0|1"), range), 2),
    line(of("BITOP"), of("AND|OR|xor|NOT|x"), key, some(key)),
    often(line(of("BITFIELD|BITFIELD|BITFIELD_RO"), key, some(field, 5))),
    line(of("BITFIELD|BITFIELD_RO"), key, field, oddField),
    of("SET @a \xff\xff\xff\xff\xff EX 5000|SET @b |DEL @c|SADD @c x|INCR @c"),
  ),
  dump: (name) => `GET ${name}`,
};

/** The first edge of a chunk, the size above which a string has chunks, and a later edge. */
const near = (unit: number) =>
  fc
    .tuple(fc.constantFrom(CHUNK_BYTES, CHUNKED_ABOVE, 21 * CHUNK_BYTES), fc.nat(6 * unit))
    .map(([edge, step]) => String(unit * (edge - 4) + step));
const patch = of(`|a|\xff\x00\xe9|${"0123456789".repeat(500)}`);

export const LARGE_STRINGS: RandomCommands = {
  command: fc.oneof(
    often(line(of("SETRANGE"), key, near(1), patch), 2),
    line(of("APPEND|SET"), key, patch),
    line(of("SETBIT"), key, near(8), of("1|0")),
    line(of("BITFIELD"), key, some(line(of("SET|INCRBY"), type, near(8), amount))),
    line(of("BITFIELD_RO"), key, of("GET"), type, near(8)),
    line(of("GETRANGE|BITCOUNT"), key, near(1), fc.oneof(near(1), index)),
    line(of("BITPOS"), key, of("0|1"), near(1)),
    line(of("BITOP"), of("AND|XOR|NOT"), key, some(key)),
    line(of("GETEX"), key, of("EX 5000|PERSIST")),
    line(of("PFADD|PFCOUNT|HLEN|STRLEN"), key),
  ),
  dump: (name) => `GET ${name}`,
};

/** A few of these make a HyperLogLog dense. */
const many = fc.nat(50).map((batch) => times(400, (at) => `${batch}:${at}`).join(" "));

export const HYPERLOGLOGS: RandomCommands = {
  command: fc.oneof(
    often(line(of("PFADD"), key, fc.oneof(some(member), some(fc.nat().map(String)), many))),
    line(of("PFADD|PERSIST"), key),
    often(line(of("PFCOUNT"), some(key))),
    line(of("PFMERGE"), some(key)),
  ),
  // The bytes are not comparable, because Redis caches counts in them.
  generic: of("DEL @a|DEL @a @b @c|SADD @c x|EXPIRE @a 5000|COPY @a @b REPLACE|TYPE @a"),
  dump: (name) => `PFCOUNT ${name}`,
};
