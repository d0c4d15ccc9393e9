import * as fc from "fast-check";
import { key, line, member, of, often, type RandomCommands, some } from "./random-lines.ts";

const integer = of("0|2|9|10|100|-1|-20|9223372036854775807|9223372036854775806");
const name = fc.oneof(often(member), often(integer), of("07|-0|9223372036854775808"));

export const SETS: RandomCommands = {
  command: fc.oneof(
    often(line(of("SADD"), key, some(name, 6))),
    line(of("SADD"), key, some(integer, 6)),
    line(of("SREM|SMISMEMBER"), key, some(name)),
    line(of("SISMEMBER"), key, name),
    line(of("SCARD|SMEMBERS"), key),
    line(of("SUNION|SINTER|SDIFF"), some(key, 4)),
    line(of("SUNIONSTORE|SINTERSTORE|SDIFFSTORE"), key, some(key)),
    line(of("SINTERCARD 2"), key, key, of("LIMIT 0|LIMIT 1|LIMIT -1|LIMIT|x")),
    line(of("SINTERCARD"), of("0|1|9|x"), key),
    line(of("SMOVE"), key, key, name),
    line(of("SPOP|SRANDMEMBER"), key, of("0|99|x|1 2")),
    line(of("SSCAN"), key, of("0 COUNT 99|0 MATCH ? COUNT 99")),
  ),
  dump: (name) => `SMEMBERS ${name}`,
  // Redis does not sort a set that has lost its last string. This does, and changes no other set.
  after(command) {
    const [, shrunk] = /\b(?:SREM|SMOVE|SDIFFSTORE) (\S+)/.exec(command) ?? [];
    return shrunk === undefined ? [] : [`SINTERSTORE ${shrunk} ${shrunk}`];
  },
};
