import * as fc from "fast-check";
import {
  count,
  index,
  key,
  line,
  member,
  of,
  often,
  type RandomCommands,
  sized,
  some,
} from "./random-lines.ts";

const end = of("LEFT|right|LEFT|RIGHT|up");

export const LISTS: RandomCommands = {
  command: fc.oneof(
    often(line(of("LPUSH|RPUSH|LPUSH|RPUSH|LPUSHX|RPUSHX"), key, some(member, 5)), 6),
    line(of("LPOP|RPOP|LLEN"), key),
    line(of("LPOP|RPOP"), key, count),
    line(of("LINDEX"), key, index),
    line(of("LRANGE|LRANGE|LTRIM"), key, index, index),
    // Redis cuts this index to 32 bits, and so overwrites an element that was not meant.
    line(
      of("LSET"),
      key,
      index.filter((one) => one.length < 10),
      member,
    ),
    line(of("LREM"), key, of("0|1|-1|2|-2|x"), member),
    often(line(of("LINSERT"), key, of("BEFORE|after|AFTER|x"), member, member), 2),
    line(
      of("LPOS"),
      key,
      member,
      some(of("RANK 2|RANK -1|RANK 0|COUNT 0|COUNT 2|MAXLEN 3|COUNT -1")),
    ),
    line(of("LMOVE"), key, key, end, end),
    line(of("RPOPLPUSH"), key, key),
    line(of("LMPOP"), of("2|2|2|0|1|9"), key, key, end, of("COUNT 1|COUNT 3|COUNT 0|COUNT|x y")),
  ),
  blocking: fc.oneof(
    line(of("BLPOP|BRPOP"), some(key), of("0|0.1|-1|x")),
    line(of("BLMOVE"), key, key, end, end, of("0|x")),
    line(of("BRPOPLPUSH"), key, key, of("0|-1")),
    line(of("BLMPOP"), of("0|x"), of("2"), key, key, end),
  ),
  dump: (name) => `LRANGE ${name} 0 -1`,
};

const deep = fc.integer({ min: -300, max: 300 }).map(String);
const longKey = of("@a|@a|@a|@b");
/** Around the limits of a chunk. */
const run = fc
  .tuple(fc.constantFrom(3, 30, 63, 64, 65, 129), fc.nat(30))
  .map(([length, first]) => Array.from({ length }, (_, at) => `e${(first + at) % 40}`).join(" "));
const element = fc.oneof(
  sized,
  fc.nat(40).map((number) => `e${number}`),
);

export const LONG_LISTS: RandomCommands = {
  ...LISTS,
  command: fc.oneof(
    often(line(of("LPUSH|RPUSH"), longKey, fc.oneof(run, some(element, 9))), 3),
    line(of("LPOP|RPOP"), longKey, of("1|2|63|64|65|130")),
    line(of("LPOP|RPOP|LLEN"), longKey),
    line(of("LINDEX"), longKey, deep),
    line(of("LRANGE"), longKey, deep, deep),
    line(of("LTRIM"), longKey, of("0|1|64|70"), of("-1|-2|-65|400")),
    line(of("LSET"), longKey, deep, element),
    line(of("LREM"), longKey, of("0|1|-1|3|-3"), element),
    often(line(of("LINSERT"), longKey, of("BEFORE|AFTER"), element, element), 2),
    line(of("LPOS"), longKey, element, of("RANK 3|RANK -2|COUNT 0|COUNT 0 MAXLEN 70")),
    line(of("LMOVE"), longKey, longKey, end, end),
  ),
};
