import * as fc from "fast-check";
import { key, line, member, of, often, type RandomCommands, sized, some } from "./random-lines.ts";
import { STREAM_GROUPS } from "./stream-groups.ts";

const MAX = "18446744073709551615";
const plain = fc.tuple(fc.nat(12), of("|-0|-1|-2|-10")).map((parts) => parts.join(""));
const id = fc.oneof(
  often(plain, 20),
  of(`0-0|007-01|+3|9007199254740993-9007199254740992|5-${MAX}|${MAX}-${MAX}|${MAX}`),
  of("x||1-|-1|1-2-3|1-2-*|18446744073709551616|-|+|$|1.5"),
);
/** `*` depends on the clock, and what `~` removes on how Redis stores a stream. */
const newId = fc.oneof(
  id,
  fc.nat(12).map((ms) => `${ms}-*`),
  of("12-*|12-*|12-*|9007199254740993-*"),
);
const bound = fc.oneof(
  of("-|+"),
  id,
  id.map((one) => `(${one}`),
);
const trim = fc.oneof(
  line(of("MAXLEN|maxlen ="), of("0|1|3|5|99|-1|x")),
  line(of("MINID|MINID ="), id),
  of("MAXLEN ~ 999|MINID ~ 0 LIMIT 5|LIMIT 1|LIMIT 0|LIMIT -1|NOMKSTREAM|MAXLEN"),
);
const fields = some(line(member, member), 2);
const after = fc.oneof(often(id), of("0|0|$|>|+"));
const readOption = of("COUNT 1|COUNT 2|COUNT 0|count -1|COUNT 99|COUNT x|NOACK|GROUP g c|x");

export const STREAMS: RandomCommands = {
  command: fc.oneof(
    often(line(of("XADD"), key, newId, fields), 8),
    often(line(of("XADD"), key, some(trim, 2), newId, fields), 2),
    line(of("XADD"), key, of("* a b c|MAXLEN 1 *|MAXLEN ~ 1|NOMKSTREAM 1 a")),
    line(of("XLEN"), key),
    line(of("XTRIM"), key, some(trim, 2)),
    line(of("XDEL"), key, some(id)),
    line(of("XSETID"), key, id),
    line(of("XSETID"), key, id, of("ENTRIESADDED 1|ENTRIESADDED -1|MAXDELETEDID 6|MAXDELETEDID")),
    often(line(of("XRANGE|XREVRANGE"), key, bound, bound), 2),
    line(of("XRANGE|XREVRANGE"), key, bound, bound, readOption),
    line(of("XREAD STREAMS"), key, after),
    line(of("XREAD"), readOption, of("STREAMS"), key, key, after, after),
    line(of("XREAD"), of("STREAMS @a @b 0|COUNT 1 STREAMS|COUNT 1 COUNT 2")),
  ),
  blocking: line(
    of("XREAD BLOCK"),
    of("0|10|-1|0.5|9223372036854775807"),
    of("STREAMS"),
    key,
    after,
  ),
  dump: (name) => `XRANGE ${name} - +`,
};

const deep = fc.nat(400).map((sequence) => `1-${sequence}`);
/** It has tabs, because spaces separate the arguments. */
const ADDS = "for\tat=1,ARGV[1]\tdo\tredis.call('xadd',KEYS[1],'1-*','f',at)end";

/** With consumer groups, at sizes around the limits of a chunk. */
export const LONG_STREAMS: RandomCommands = {
  ...STREAM_GROUPS,
  generic: fc.oneof(
    often(line(of(`EVAL ${ADDS} 1 @a`), of("30|63|64|65|129"))),
    of("DEL @a|COPY @a @b REPLACE|RENAME @b @a"),
  ),
  command: fc.oneof(
    often(line(of("XADD @a 1-* f|XADD @a MAXLEN 200 1-* f"), fc.oneof(member, sized)), 6),
    line(of("XDEL @a"), some(deep, 9)),
    line(of("XTRIM @a"), fc.oneof(of("MAXLEN 64|MAXLEN 130|MAXLEN 300"), line(of("MINID"), deep))),
    line(of("XRANGE @a|XREVRANGE @a"), deep, deep, of("COUNT 1|COUNT 70")),
    line(of("XREAD COUNT 3 STREAMS @a"), deep),
    of("XGROUP CREATE @a g 0 MKSTREAM|XLEN @a|XINFO GROUPS @a|XAUTOCLAIM @a g b 0 0 COUNT 9"),
    line(of("XREADGROUP GROUP g a"), of("COUNT 1|COUNT 65"), of("STREAMS @a"), of(">|>|0")),
    line(of("XACK @a g|XCLAIM @a g b 0"), some(deep)),
  ),
};
