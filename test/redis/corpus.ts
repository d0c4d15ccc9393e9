/** The commands that are sent to both Redis and kvnode. All keys are in one partition. */
import { hash } from "node:crypto";
import * as fc from "fast-check";

const SHA = hash("sha1", "return(2)", "hex");

/** `@a` stands for a key, and `@@` for SHA. Two spaces enclose an empty argument. */
const SCRIPT = `
PING|PING a|PING a b|ECHO \xff\x00|ECHO|pInG|NOSUCH|NOSUCH a \xfe|SELECT 0|SELECT 99|SELECT x
CLIENT|CLIENT NOSUCH|CLIENT GETNAME|CLIENT SETNAME \x01|CLIENT SETNAME me|CLIENT GETNAME|CONFIG
CONFIG GET|CONFIG GET maxmemory-policy|CONFIG GET nosuch|COMMAND INFO nosuch
INFO nosuch|INFO cluster
COMMAND DOCS nosuch constructor|MEMORY|MEMORY NOSUCH|MEMORY USAGE|MEMORY USAGE @a|RANDOMKEY x
MEMORY USAGE @a samples 0|MEMORY USAGE @a SAMPLES|MEMORY USAGE @a SAMPLES -1|MEMORY USAGE @a x 1
MEMORY USAGE @a SAMPLES x|RANDOMKEY|GETRANGE @a 0 -1|GETRANGE @a x 1|GETRANGE @a 0|TOUCH|TOUCH @a
SET @a ab\xc3\xa9\xff|RANDOMKEY|TOUCH @a @b @a|GETRANGE @a 0 -1|GETRANGE @a 1 2|SUBSTR @a -2 99
GETRANGE @a 3 1|GETRANGE @a -8 -9|GETRANGE @a -9 -8|GETRANGE @a 0 -9|GETRANGE @a 5 5|SUBSTR @a 0 1.0
GETRANGE @a -9223372036854775808 9223372036854775807|INCRBY @b 123|GETRANGE @b 1 1|DEL @b
SELECT 7|RANDOMKEY|SET @c 1|RANDOMKEY|GETRANGE @c 0 0|TOUCH @a|MEMORY USAGE @a|DEL @c|SELECT 0
DEL @a
HELLO 4|HELLO x|HELLO 2 x|AUTH x|AUTH default x|AUTH a b c|WAIT x 0|WAIT 0 -1|WAIT 0 x
GET @a|GET|SET @a|SET @a 1 XX|SET @a 1 NX|SET @a 2 nx get|SET @a 3 XX GET|SET @a 1 NX XX|TYPE @a
SET @a 1 EX|SET @a 1 EX 0|SET @a 1 PX x|SET @a 1 EX 9 PX 9|SET @a 1 EX 9 KEEPTTL|TYPE @b
SET @a 1 EX 9223372036854775807|SET @a 1 EX 9 EX 5000|SET @a 2 KEEPTTL|INCR @a|TTL @a|PTTL @a
SET @a 1|TTL @a|TTL @b|SET @a 1 EXAT 1 GET|EXISTS @a|SETEX @a 0 v|SETEX @a 5000 v|PSETEX @a -1 v
EXPIRE @a 5000 LT|EXPIRE @a 4000 GT|EXPIRE @a 6000 GT|EXPIRE @a 1 NX|EXPIRE @a 1 NX XX|TTL @a
EXPIRE @a 1 GT LT|EXPIRE @a 1 x|PERSIST @a|PERSIST @a|EXPIRE @a -1 GT|EXPIREAT @a 1|GETEX @a EX 0
SETNX @a v|SETNX @a w|GETEX @a EX 0|GETEX @a PX 5000000|GETEX @a PERSIST|TTL @a|GETEX @a NX
GETSET @a \xc3|APPEND @a \xa9|GET @a|APPEND @a \xff"\\\r|STRLEN @a|GETDEL @a|APPEND @a |GET @a
MSET @a \xef\xbb\xbfx @b \xed\xa0\x80 @c \x01{}|MGET @a @b @c @d|MSET @a 1 @b|MSETNX @d 1 @a 1
MSETNX @d 1 @d 2|EXISTS @d @d @e|INCR @a|DEL @a @a @b|UNLINK @c|DECRBY @d 7|DECR @d|APPEND @d 0
INCRBY @d 60|INCRBY @d 1.0|INCRBY @d +1|SET @d 01|INCR @d|SET @d -0|INCR @d
DECRBY @a -9223372036854775808|SET @d 9223372036854775807|INCR @d|INCRBYFLOAT @d 1
INCRBYFLOAT @a 0.1|INCRBYFLOAT @a 0.2|INCRBYFLOAT @a 5.0e3|INCRBYFLOAT @a inf|INCRBYFLOAT @a nan
INCRBYFLOAT @a 1e9999|INCRBYFLOAT @a 1e-9999|INCRBYFLOAT @b -1e-30|INCRBYFLOAT @b 3.|INCR @b
SET @\xc3\xa9 v|KEYS *|KEYS @?|KEYS @??|KEYS @[a-b]|KEYS @[^a]|KEYS @\\a|KEYS @[a|KEYS |DBSIZE
SCAN 0 MATCH @a COUNT 999|SCAN 0 TYPE list COUNT 999|SCAN x|SCAN 0 COUNT 0|SCAN 0 MATCH
EXEC|DISCARD|MULTI|EXEC|MULTI|MULTI|WATCH @a|SET @a x|INCR @a|SET @a 1 EX 0|PING|GET @a|EXEC
MULTI|SET @a y|NOSUCH|GET @a|EXEC|MULTI|SET @a y|DISCARD|MULTI|EXEC x|EXEC|GET @a
WATCH @a @e|MULTI|GET @e|EXEC|WATCH @a|SET @a x|MULTI|DEL @a|EXEC|WATCH @e|SET @e 1|MULTI|EXEC
SELECT -1|SELECT 16|CONFIG GET databases|SELECT 1|GET @a|SET @a one|MSET @b 1 @f 2|KEYS *|DBSIZE
SELECT 15|DBSIZE|INCR @a|SCAN 0 COUNT 999|SELECT 0|GET @a|KEYS @f|SCAN 0 MATCH @f COUNT 999|DBSIZE
MULTI|GET @a|SELECT 1|GET @a|SET @g 1|SELECT 99|DEL @f @b|SELECT 15|EXEC
GET @a|WATCH @a|SELECT 1|SET @a two|MULTI|GET @a|EXEC|WATCH @a|SET @a 3|MULTI|SELECT 15|EXEC|GET @a
MULTI|SELECT 15|DISCARD|GET @a|FLUSHDB x|FLUSHDB SYNC ASYNC|FLUSHALL x|FLUSHDB async|DBSIZE|GET @a
SELECT 15|GET @a|FLUSHDB|KEYS *|SELECT 0|GET @a
MULTI|SET @c 1|DEL @c @e|INCR @c|EXEC
SET @a v EX 5000|RENAME @a @b|TTL @b|RENAME @a @b|RENAME @b @b|RENAMENX @b @b|RENAMENX @b @a|GET @a
COPY @a @a|COPY @a @b|COPY @a @b|COPY @a @b REPLACE|COPY @x @b|COPY @a @b x|COPY @a @b DB 99|TTL @b
COPY @a @a DB 1|MOVE @a 1|MOVE @a 0|MOVE @b 1|MOVE @b x|SELECT 1|DEL @a @b|SELECT 0
OBJECT|OBJECT x|OBJECT ENCODING|OBJECT ENCODING @x|OBJECT FREQ @x|OBJECT ENCODING @a
OBJECT REFCOUNT @a|SET @x -7|OBJECT ENCODING @x
SET @x ${"x".repeat(45)}|OBJECT ENCODING @x|DEL @x|OBJECT IDLETIME @x
SADD @x 1|OBJECT ENCODING @x|SADD @x a|OBJECT ENCODING @x|DEL @x|LPUSH @x a|OBJECT ENCODING @x
DEL @x|HSET @x a 1|OBJECT ENCODING @x|HSET @x b ${"x".repeat(65)}|OBJECT ENCODING @x|DEL @x
ZADD @x 1 a|OBJECT ENCODING @x|ZADD @x 1 ${"x".repeat(65)}|OBJECT ENCODING @x|DEL @x|XADD @x 1 a b
OBJECT ENCODING @x|MULTI|SET @x 1 PXAT 1|GET @x|SET @x 1 NX PXAT 1|EXEC|EXISTS @x
COMMAND LIST x|COMMAND LIST FILTERBY x y|COMMAND LIST FILTERBY MODULE x|CONFIG RESETSTAT x
COMMAND LIST FILTERBY ACLCAT x|COMMAND LIST FILTERBY PATTERN CLIENT?SETN*
SETRANGE @b 0 |GET @b
SETRANGE @b 3 \xff|SETRANGE @b 1 xy|GET @b|SETRANGE @b -1 x|SETRANGE @a 0 w|TTL @a|EXPIRETIME @b
PEXPIRETIME @x|WATCH @a|PERSIST @a|MULTI|EXEC|WATCH @a|PERSIST @a|MULTI|EXEC|WATCH @a|EXPIRE @a 5000
MULTI|EXEC|WATCH @a|MULTI|RENAME @x @a|RENAME @a @b|GET @b|EXEC
EVAL return(1) 0|EVAL return(1) -1|EVAL return(1) 1|EVAL return(1) x|EVAL ( 0|EVALSHA nosuch 0
EVAL return{KEYS[1],ARGV[1],1.5,true,false} 1 @a \xff|EVAL return(redis.call('get',KEYS[1])) 1 @x
EVAL redis.call('set',KEYS[1],'x')redis.call('incr',KEYS[1]) 1 @a|GET @a|EVAL redis.call('nosuch') 0
EVAL return(redis.pcall('incr',KEYS[1])) 1 @a|EVAL redis.call('get') 0|EVAL redis.call('multi') 0
EVAL_RO redis.call('del',KEYS[1]) 1 @a|EVAL redis.call('eval','return',0) 0|EVAL redis.call() 0
EVAL redis.call('select',1)return(redis.call('get',KEYS[1])) 1 @a|EVAL return(#redis.call('time')) 0
EVAL redis.setresp(3)return(redis.call('get',ARGV[1])==nil) 0 @x|EVAL return(redis.call('ping')) 0
SCRIPT FLUSH|SCRIPT FLUSH x|SCRIPT LOAD return(2)|SCRIPT LOAD (|SCRIPT KILL|SCRIPT NOSUCH|SCRIPT
SCRIPT EXISTS @@ a|EVALSHA @@ 0|SCRIPT FLUSH SYNC|EVALSHA_RO @@ 0|EVAL return(2) 0|EVALSHA @@ 0
SCRIPT FLUSH|MULTI|SCRIPT LOAD return(2)|EVALSHA @@ 0|EVAL error('no') 1 @a|SET @a 1|EXEC
WATCH @a|DEL @a|UNWATCH|MULTI|EXEC|MULTI|RESET|EXEC|CLIENT GETNAME
SELECT 2|SET @a 2|RESET|GET @a|SET @a 0|FLUSHALL|DBSIZE|SELECT 2|GET @a|SELECT 0`;

const CLEAN = "DEL @a @b @c @d @e @\xc3\xa9";

export const SCRIPTED = linesOf(`${SCRIPT}|${CLEAN}`);

/** Transactions that list keys, which a partitioned cluster refuses. */
export const LISTINGS_IN_MULTI = linesOf(`
SET @a 1|MULTI|RANDOMKEY|DEL @a|RANDOMKEY|SET @\xc3\xa9 1|RANDOMKEY|KEYS *|DEL @\xc3\xa9|EXEC
SET @e 1|MULTI|SELECT 1|DBSIZE|KEYS @g|SET @g 1|SELECT 99|KEYS @g|DEL @g|SELECT 0|DBSIZE|EXEC
MULTI|DBSIZE|KEYS @c|SET @c 1|KEYS @c|DBSIZE|SCAN 0 MATCH @e COUNT 999|DEL @c @e|DBSIZE|INCR @c|EXEC
MULTI|SET @x 1 PXAT 1|KEYS @x|SCAN 0 TYPE string|DEL @c|SADD @c 1|SCAN 0 TYPE string|EXEC
MULTI|SCAN x|SCAN 0 COUNT 0|SCAN 0 MATCH|DBSIZE|FLUSHALL|DBSIZE|KEYS *|RANDOMKEY|EXEC`);

/** Raw input streams. Each uses its own connection, which the server closes. */
export const STREAMS = [
  `\r\n  ECHO  "a\\x41\\n\\q"\nECHO 'it\\'s'\r\nECHO a"b c"\r\nECHO ""\nQUIT\n`,
  "*0\r\n*-1\r\nQUIT\r\nPING\r\n",
  ...['ECHO "a\r\n', 'ECHO "a"b\r\n', "*x\r\n", "*01\r\n", "*1\r\n:1\r\n", "*1\r\n$-1\r\n"],
  ...["PING\r\n*1\r\n$999999999999\r\n", "POST / HTTP/1.1\r\nPING\r\n", "host: a\r\nPING\r\n"],
];

/** Generates commands whose replies do not depend on timing. */
export async function randomLines(
  seed: number,
  count: number,
  listsInMulti: boolean,
): Promise<string[]> {
  const of = (words: string) => fc.constantFrom(...words.split("|"));
  const line = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((all) => all.join(" "));
  const some = (part: fc.Arbitrary<string>, between = " ") =>
    fc.array(part, { minLength: 1, maxLength: 3 }).map((all) => all.join(between));
  const key = of("@a|@b|@c");
  const bytes = fc.uint8Array({ min: 1 }).map((all) => String.fromCharCode(...all));
  const value = fc.oneof(of('0|7|-3|1.5|007||"|null|\xc3|\xa9|\r\n'), bytes);
  const option = of("NX|XX|get|KEEPTTL|PERSIST|EX 5000|PX 7000000|PXAT 1|EX -1|EX");
  const command = fc.oneof(
    line(of("GET|GETDEL|GETEX|STRLEN|TYPE|TTL|PTTL|PERSIST|INCR|DECR"), key),
    line(of("SET|SETNX|GETSET|APPEND|INCRBY|DECRBY|INCRBYFLOAT"), key, value),
    line(fc.oneof(line(of("SET"), key, value), line(of("GETEX"), key)), some(option)),
    of("DBSIZE|KEYS @a|SCAN 0 MATCH @b COUNT 999"),
    of("SELECT 0|SELECT 1|SELECT 12"),
    line(of("MGET|DEL|EXISTS"), some(key)),
    line(of("GETRANGE"), key, of("0|1|-1|-3|99|-99"), of("0|2|-1|-2|99|-98")),
    line(of("RENAME|RENAMENX|COPY"), key, key),
    line(of("SETRANGE"), key, of("0|2|9|-1"), value),
    line(of("EVAL return(redis.pcall(unpack(ARGV))) 0"), of("INCRBY|APPEND|GETSET"), key, value),
    line(of("MSET|MSETNX"), some(line(key, value))),
    line(of("EXPIRE"), key, of("6000|0|x"), some(of("NX|XX|LT"))),
    line(
      of("INCRBYFLOAT @d"),
      fc.integer().map((number) => `${number}e${(number % 9) - 8}`),
    ),
  );
  const queued = command.filter((one) => listsInMulti || !/^(DBSIZE|KEYS|SCAN)/.test(one));
  const block = fc.oneof(
    fc.array(command),
    fc.tuple(fc.array(queued), of("EXEC|EXEC|DISCARD")).map((all) => ["MULTI", ...all.flat()]),
    some(of("*|?|a|[|]|[^|a-c|c-a|-|\\"), "").map((glob) => [`KEYS @${glob}`]),
  );
  const lines = (await fc.sample(block, { seed, numRuns: count })).flat();
  // Redis counts an expired key until a command accesses it.
  const touching = lines.flatMap((one) => (one === "DBSIZE" ? ["EXISTS @a @b @c", one] : one));
  return withKeys([...touching, "FLUSHALL"]);
}

/** Generates mostly transactions, writes and messages, and now and then what stops merging. */
export async function randomPipeline(seed: number, count: number): Promise<string[]> {
  const mostly = (usual: string, rare: string) =>
    fc.oneof(
      { weight: 12, arbitrary: fc.constantFrom(...usual.split("|")) },
      { weight: 1, arbitrary: fc.constantFrom(...rare.split("|")) },
    );
  const script = "EVAL redis.call('PUBLISH','c','s#')return(redis.call('INCR',KEYS[1])) 1 @a";
  const command = mostly(
    `INCR @a|SET @a #|GET @a|GET @c|SET @c #|RPUSH @b #|LPOP @b|INCR @b|PUBLISH c #|${script}`,
    "WATCH @a|UNWATCH|SELECT 0|SELECT 1|NOSUCH|GET|SET @a 1 EX x|MULTI|EXEC|PING|EVALSHA 0 0",
  );
  const commands = fc.array(command, { maxLength: 4 });
  const transaction = fc.tuple(fc.constant("MULTI"), commands, mostly("EXEC", "DISCARD"));
  const blocks = await fc.sample(fc.oneof(commands, transaction), { seed, numRuns: count });
  const lines = blocks.flat(2).map((line, at) => line.replace("#", String(at)));
  return withKeys([...lines, "DISCARD", "FLUSHALL"]);
}

/**
 * Pairs each line with its reply. TTLs are in thousands of seconds, and KEYS replies are sorted.
 */
export function transcript(lines: readonly string[], replies: readonly string[]): string[] {
  return lines.map((line, at) => {
    const timeless = (replies[at] ?? "").replace(/(?<=(?:idle|inactive)\r\n:)\d+/g, "");
    const reply = timeless.replace(/^:[4-6]9\d\d(\d{3})?\r/gm, (left) => {
      if (!/TTL|^EXEC/i.test(line)) return left;
      return `:${Number(Number(left.slice(1)).toPrecision(1))}\r`;
    });
    return `${line} → ${
      line.startsWith("KEYS")
        ? reply
            .split(/(?=\$)/)
            .sort()
            .join("")
        : reply
    }`;
  });
}

/** The commands of a script, which has `|` or a line break between them. */
export function linesOf(script: string): string[] {
  return withKeys(script.trim().split(/[|\n]/));
}

function withKeys(lines: readonly string[]): string[] {
  return lines.map((line) => line.replaceAll("@@", SHA).replaceAll(" @", " {k}"));
}
