import fc from "fast-check";
import { key, line, member, of, often, type RandomCommands, some } from "./random-lines.ts";

export const SETS: RandomCommands = {
  command: fc.oneof(
    often(line(of("SADD"), key, some(member, 6))),
    line(of("SREM|SMISMEMBER"), key, some(member)),
    line(of("SISMEMBER"), key, member),
    line(of("SCARD|SMEMBERS"), key),
    line(of("SUNION|SINTER|SDIFF"), some(key)),
    line(of("SUNIONSTORE|SINTERSTORE|SDIFFSTORE"), key, some(key)),
    line(of("SINTERCARD 2"), key, key, of("LIMIT 0|LIMIT 1|LIMIT -1|LIMIT|x")),
    line(of("SINTERCARD"), of("0|1|9|x"), key),
    line(of("SMOVE"), key, key, member),
    line(of("SPOP|SRANDMEMBER"), key, of("0|99|x|1 2")),
    line(of("SSCAN"), key, of("0 COUNT 99|0 MATCH ? COUNT 99")),
  ),
  dump: (name) => `SMEMBERS ${name}`,
  unordered: { SMEMBERS: 1, SUNION: 1, SINTER: 1, SDIFF: 1, SPOP: 1, SRANDMEMBER: 1, SSCAN: 1 },
};
