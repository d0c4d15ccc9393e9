import fc from "fast-check";
import { key, line, member, of, often, type RandomCommands, some } from "./random-lines.ts";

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
    line(of("HRANDFIELD"), key, of("0|99|x|99 y|0 WITHVALUES")),
    line(of("HSCAN"), key, of("0 COUNT 99|0 MATCH [ab] COUNT 99|0 COUNT 0|x|0 TYPE hash")),
  ),
  dump: (name) => `HGETALL ${name}`,
  unordered: { HKEYS: 1, HVALS: 1, HGETALL: 2, HRANDFIELD: 1, HSCAN: 1 },
};
