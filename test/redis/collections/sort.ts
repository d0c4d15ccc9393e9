import * as fc from "fast-check";
import { key, line, of, often, type RandomCommands, some } from "./random-lines.ts";

/** Without `1e999`, after which Redis also fails the next SORT of valid numbers. */
const element = fc.oneof(often(of("1|2|3|10|-4|1.0|2.5|1e2|0x10|inf||\t7"), 24), of("a|nan"));
const weight = fc.oneof(often(of("1|2|2|-3|0.5|"), 12), of("b"));
const named = (prefix: string) => element.map((name) => prefix + name);
const pattern = of("@w*|@w*|@h*->f|@h*->g|@h*|@w*->f|@w*->|@w**");
const order = fc.oneof(of("ASC|desc"), line(of("GET"), fc.oneof(often(pattern), of("#|#|@s"))));
const option = fc.oneof(
  often(order, 8),
  often(line(of("LIMIT"), of("0|1|2|-1|99|9223372036854775807"), of("0|1|3|-1|-9|99")), 3),
  often(line(of("STORE"), of("@a|@list|@s")), 2),
  of("LIMIT 1|LIMIT x 1|x|GET STORE"),
);
const sort = of("SORT|SORT|SORT_RO");

/** With ALPHA, equal weights have no defined order in a sorted set or under LIMIT. */
export const SORTS: RandomCommands = {
  command: fc.oneof(
    often(line(of("RPUSH @a|RPUSH @list|SADD @b|SADD @set"), some(element, 4))),
    line(of("SADD @integers"), of("10|2|1|-4|3")),
    line(of("ZADD @c 1|ZADD @c 2|ZADD @zset 1|ZADD @zset 2"), element),
    line(of("SET"), named("@w"), weight),
    line(of("HSET"), named("@h"), of("f|g"), weight),
    line(sort, fc.oneof(key, of("@a BY|@a GET|@a STORE"))),
    often(line(sort, key, of("ASC|ALPHA"), some(option))),
    often(line(sort, key, of("BY"), pattern, some(option))),
    line(sort, of("@list|@set|@integers"), of("ALPHA BY"), pattern, some(order)),
    line(sort, of("@list|@zset|@set|@integers"), of("BY nosort|BY # BY @w*"), some(option)),
    line(of("SORT"), key, of("BY nosort STORE @list"), option),
  ),
  dump: (name) => `LRANGE ${name} 0 -1`,
};

const text = fc.string({ unit: of("a|a|b|c|\xff|\x00"), maxLength: 70, size: "max" });

export const SUBSEQUENCES: RandomCommands = {
  command: fc.oneof(
    often(line(of("SET"), key, text)),
    often(line(of("LCS"), key, key), 2),
    often(line(of("LCS"), key, key, some(of("IDX|idx|LEN|WITHMATCHLEN|MINMATCHLEN 3")))),
    line(of("LCS"), key, key, of("x|MINMATCHLEN|MINMATCHLEN x|IDX MINMATCHLEN -1")),
    of("SADD @set a|LCS @a @set x"),
  ),
  dump: (name) => `GET ${name}`,
};
