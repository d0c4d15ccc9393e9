import * as fc from "fast-check";
import { formatDouble } from "#server/redis/values/double-text.ts";
import {
  count,
  index,
  key,
  line,
  member,
  of,
  often,
  type RandomCommands,
  some,
} from "./random-lines.ts";

const score = fc.oneof(
  often(of("0|1|1|2|3|-1|1.5|0.1|inf|-inf"), 12),
  of("+Infinity|1e300|-2.5e-7|9007199254740993|1798276125.123456|.5|5.|0x1.8p1|1e-30"),
  of("nan|x||1e999|1e-999|1e|0e5|007"),
);
const bound = of("-inf|-inf|+inf|+inf|(inf|(-inf|0|(0|1|(1|2|(3|1.5|-0|1e999|(||x|nan");
const nameBound = of("-|-|-|+|+|+|[a|(a|[c|(e|[|(|[\xe9|(\xff\x00|a||+a");
const limit = line(of("LIMIT"), of("0|0|1|2|-1|99|9223372036854775807"), of("1|2|-1|0|99|x"));
/** Without 0, which can give −0. Redis stores that in some sorted sets, and kvnode in none. */
const weight = of("1|2|0.5|inf|x");
const end = of("MIN|max|MIN|MAX|up");

/** Ends a command with up to two options. */
const withOptions = (start: fc.Arbitrary<string>, option: fc.Arbitrary<string>) =>
  fc.oneof(start, line(start, some(option, 2)));

const rangeOption = fc.oneof(
  often(of("WITHSCORES"), 3),
  often(limit, 3),
  of("REV|BYSCORE|LIMIT 1"),
);
const unionOption = fc.oneof(
  line(of("WEIGHTS"), weight, weight),
  of("AGGREGATE MIN|aggregate max|AGGREGATE SUM|WITHSCORES|WITHSCORES|AGGREGATE x|LIMIT 1"),
);
/** Ranges of names are defined only where all scores are equal, as they are in this key. */
const equal = of("@lex");

export const SORTED_SETS: RandomCommands = {
  command: fc.oneof(
    often(line(of("ZADD"), key, some(line(score, member), 4)), 8),
    often(line(of("ZADD"), key, some(of("NX|xx|GT|LT|CH|INCR"), 2), some(line(score, member), 2))),
    line(of("ZADD"), key, of("1 a 2|NX CH|CH 1")),
    line(of("ZINCRBY"), key, score, member),
    line(of("ZREM|ZMSCORE"), key, some(member)),
    line(of("ZSCORE|ZRANK|ZREVRANK"), key, member),
    line(of("ZRANK|ZREVRANK"), key, member, of("WITHSCORE|withscore|x")),
    line(of("ZCARD|ZPOPMIN|ZPOPMAX"), key),
    line(of("ZPOPMIN|ZPOPMAX"), key, count),
    line(of("ZMPOP"), of("2|2|2|0|1|9"), key, key, end, of("COUNT 1|COUNT 3|COUNT 0|COUNT|x y")),
    line(of("ZCOUNT|ZCOUNT|ZREMRANGEBYSCORE"), key, bound, bound),
    line(of("ZREMRANGEBYRANK"), key, index, index),
    withOptions(line(of("ZRANGE|ZREVRANGE"), key, index, index), rangeOption),
    withOptions(line(of("ZRANGEBYSCORE|ZREVRANGEBYSCORE"), key, bound, bound), rangeOption),
    withOptions(line(of("ZRANGE"), key, bound, bound, of("BYSCORE|BYSCORE REV")), rangeOption),
    withOptions(line(of("ZRANGESTORE"), key, key, of("0 -1|1 2|(0 inf BYSCORE")), rangeOption),
    line(of("ZADD"), equal, some(line(of("7"), member), 5)),
    line(of("ZLEXCOUNT|ZLEXCOUNT|ZREMRANGEBYLEX"), equal, nameBound, nameBound),
    withOptions(line(of("ZRANGEBYLEX|ZREVRANGEBYLEX"), equal, nameBound, nameBound), rangeOption),
    withOptions(line(of("ZRANGE"), equal, nameBound, nameBound, of("BYLEX|BYLEX REV")), limit),
    line(of("SADD @set"), some(member)),
    withOptions(line(of("ZUNION 2|ZINTER 2|ZDIFF 2|ZINTERCARD 2"), key, key), unionOption),
    withOptions(line(of("ZUNION 2 @set|ZINTER 2 @set|ZDIFF 2 @set"), key), unionOption),
    withOptions(
      line(of("ZUNIONSTORE|ZINTERSTORE|ZDIFFSTORE"), key, of("2"), key, fc.oneof(key, of("@set"))),
      unionOption,
    ),
    line(of("ZUNION|ZINTERCARD|ZDIFFSTORE @a"), of("0|1|9|x|-1"), key),
    line(of("ZUNION 2|ZINTER 2"), key, key, of("WEIGHTS 0 -1|WEIGHTS 1 0"), of("WITHSCORES")),
    line(of("ZINTERCARD 1"), key, of("LIMIT 0|LIMIT 2|LIMIT -1|LIMIT")),
    line(of("ZRANDMEMBER"), key, of("0|99|x|99 y|99 WITHSCORES|9223372036854775807 WITHSCORES")),
    line(of("ZSCAN"), fc.oneof(key, equal), of("0 COUNT 99|0 MATCH [ab] COUNT 99|0 COUNT 0|x")),
  ),
  blocking: fc.oneof(
    line(of("BZPOPMIN|BZPOPMAX"), some(key), of("0|0.1|-1|x")),
    line(of("BZMPOP"), of("0|x"), of("2"), key, key, end),
  ),
  dump: (name) => `ZRANGE ${name} 0 -1 WITHSCORES`,
  normalized: (reply, command, names) =>
    reply.replace(/^(\$\d+\r\n|,)(-?[\d.]+(?:e[+-]\d+)?)(?=\r)/gm, (all, start, text) => {
      // Redis does not always choose the fewest digits, and a scan of a large set has 17.
      const isShortest = digitsOf(text) === digitsOf(Number(text).toExponential());
      if (isShortest && !(command === "ZSCAN" && names === "long")) return all;
      const score = formatDouble(Number(text));
      return start === "," ? `,${score}` : `$${score.length}\r\n${score}`;
    }),
};

function digitsOf(number: string): string {
  return number.replace(/e.*|\D/g, "").replace(/^0+|0+$/g, "");
}
