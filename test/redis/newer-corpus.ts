/** Commands from Redis 7.2 on, in the notation of corpus.ts. Each script starts empty. */
import type { Reference } from "../support/processes/references.ts";

/** A string that is stored in chunks once a part of it has changed. */
const LARGE = "\xe9".repeat(20_000);

const CONDITIONS = `
SET @a 1 IFEQ 1|SET @a 1 IFEQ |EXISTS @a|SET @a 1 ifne 1|SET @a 2 IFNE 1|SET @a 2 IFEQ 2 GET
SET @a 2 IFEQ 1 GET|SET @a 3 GET IFNE 1 EX 5000|TTL @a|SET @a 4 IFEQ 3 KEEPTTL|TTL @a
SET @a 5 IFEQ 4
TTL @a|SET @a 5 IFEQ 05|SET @a 6 IFEQ 5 EX 0|SET @a 6 IFEQ 5 PXAT 1|EXISTS @a|SET @a 1 IFNE  GET
SET @a 1 IFEQ|SET @a 1 IFEQ 1 NX|SET @a 1 XX IFEQ 1|SET @a 1 IFNE 1 XX|SET @a 1 IFEQ 1 IFNE 2
SET @a 2 IFEQ 9 IFEQ 1|SET @a IFEQ IFNE NX|GET @a|GETEX @a IFEQ 1
SET @a  IFNE |SET @a \xff\x00 IFEQ |PING
DELEX|DELEX @a IFEQ|DELEX @a IFEQ 1 x|DELEX @a x 1|DELEX @a IFEQ \xff|DELEX @a IFNE \xff\x00
DELEX @a ifeq \xff\x00|DELEX @a IFEQ |DELEX @a IFNE 1|DELEX @a|DELEX @a x
INCRBY @a 12|DELEX @a IFEQ 12.0|DELEX @a IFEQ 12|INCRBYFLOAT @a 1.5|DELEX @a IFNE 1.5
DELEX @a IFNE 1
HSET @b f v|SET @b 1 IFEQ 1|SET @b 1 IFNE 1|SET @b 1 IFNE 1 GET|DELEX @b IFEQ 1|DELEX @b IFNE 1
SET @b 1 IFNE 1 XX|SET @b 1 IFNE 1 NX|TYPE @b|DELEX @b|SET @b 1 PXAT 1|DELEX @b IFEQ 1
SET @b 2 IFNE 1|DELEX @b
SET @a ${LARGE}|SET @a ${LARGE}x IFEQ ${LARGE}|DELEX @a IFEQ ${LARGE}y|SETRANGE @a 20000 y
DELEX @a IFEQ ${LARGE}x|DELEX @a IFEQ ${LARGE}y|SETBIT @a 15 1|DELEX @a IFEQ \x00\x01
MULTI|SET @a 1 NX PX 5000000|SET @a 2 IFEQ 1|DELEX @a IFEQ 1|DELEX @a x|DELEX @a IFEQ 2|GET @a|EXEC
SET @a 1|WATCH @a|DELEX @a IFEQ 2|SET @a 1 IFEQ 2|MULTI|EXEC|WATCH @a|SET @a 1 IFEQ 1|MULTI|EXEC
EVAL return{redis.call('set',KEYS[1],2,'ifeq',1),redis.call('delex',KEYS[1],'ifeq',2)} 1 @a
EVAL_RO return(redis.call('delex',KEYS[1],'ifeq',2)) 1 @a`;

const DELIFEQ = `
DELIFEQ @a 1|DELIFEQ @a|DELIFEQ @a 1 2|SET @a 1|DELIFEQ @a 01|DELIFEQ @a 1|EXISTS @a|SET @a |PING
DELIFEQ @a |SADD @a 1|DELIFEQ @a 1|SET @a \xff|MULTI|DELIFEQ @a \xff|DELIFEQ @a \xff|EXEC|SET @a 1
SET @a 2 IFEQ 1 GET|EVAL return(redis.call('delifeq',KEYS[1],2)) 1 @a`;

const OPTIONS = `
ZRANK @a x WITHSCORE|ZRANK @a x y|ZADD @a 1.5 x 2 y|ZRANK @a y withscore|ZREVRANK @a x WITHSCORE
ZRANK @a z WITHSCORE|ZRANK @a z|ZRANK @a x WITHSCORES|ZREVRANK @a x WITHSCORE x|ZRANK @a
ZRANK @a x |PING
ZSCAN @a 0 NOVALUES|SCAN 0 NOVALUES|HSCAN @b 0 NOVALUES|HSET @b f 1 g 2|HSCAN @b 0 novalues
HSCAN @b 0 NOVALUES MATCH g NOVALUES|HSCAN @b 0 MATCH NOVALUES|HSCAN @b 0 NOVALUES COUNT
ZRANK @b x y
XREAD STREAMS @c +|XADD @c 1 a 1|XADD @c 2 b 2|XADD @c 3 c 3|XREAD COUNT 9 STREAMS @c @d + +
XREAD BLOCK 0 STREAMS @c +|XREAD STREAMS @c @c + 1|XDEL @c 3|XREAD STREAMS @c +|XREAD STREAMS @b +
XGROUP CREATE @c g 0|XREADGROUP GROUP g a COUNT 1 STREAMS @c >|XINFO CONSUMERS @c g
XSETID @c 2|XADD @c 3-* d 4|XDEL @c 3-1|XREADGROUP GROUP g a STREAMS @c +
HELLO 3 SETNAME \x01 x|HELLO 3 SETNAME a x|CLIENT GETNAME|SCAN 0 TYPE x
EVAL return(redis.call('xread','block',0,'streams',KEYS[1],'$')) 1 @c
EVAL return(redis.call('xread','block',0,'streams',KEYS[1],0)) 1 @c
EVAL return(redis.call('blpop',KEYS[1],0)) 1 @d
RPUSH @d ${"x".repeat(8_000)}|OBJECT ENCODING @d|RPUSH @d ${"x".repeat(300)}|OBJECT ENCODING @d
XDEL @c 1 2|XREAD BLOCK 1 STREAMS @c +
EVAL return{type(os.clock()),os.clock()>0} 0|EVAL os.clock=1 0|EVAL os.exit() 0|COMMAND GETKEYS ping
COMMAND GETKEYS get|COMMAND GETKEYS
CLIENT SETINFO LIB-NAME a|CLIENT SETINFO lib-ver \x01|CLIENT SETINFO x y|CLIENT SETINFO LIB-VER
CLIENT NO-TOUCH on|CLIENT NO-TOUCH x|CLIENT NO-TOUCH|CLIENT NO-TOUCH OFF|CLIENT KILL MAXAGE x
CLIENT KILL MAXAGE 0|CLIENT KILL MAXAGE -1|CLIENT KILL MAXAGE 99999|CLIENT KILL ID 1 MAXAGE`;

/** The random commands of collections/hashes.ts cover absolute times. */
const FIELD_TTLS = `
HTTL @a FIELDS 1 f|HEXPIRE @a 9 FIELDS 1 f
EXISTS @a|HSET @a f 1 g 2 h 3|HEXPIRE @a 5000 FIELDS 2 f x|HPEXPIRE @a 7000000 NX FIELDS 2 f g
HTTL @a FIELDS 4 f g h x|OBJECT ENCODING @a|TTL @a|HEXPIRE @a 6000 GT FIELDS 3 f g h
HEXPIRE @a 6500 LT FIELDS 3 f g h|HINCRBY @a f 1|HINCRBYFLOAT @a g 0.5|HSETNX @a f 1|HSET @a h 4
HTTL @a FIELDS 3 f g h|EXPIRE @a 9000|COPY @a @b|RENAME @b @c|MOVE @c 1|SELECT 1
HTTL @c FIELDS 3 f g h|TTL @c|SELECT 0|PERSIST @a|HTTL @a FIELDS 1 f
HDEL @a f|HSET @a f 1|HPTTL @a FIELDS 2 f x|HSCAN @a 0 MATCH g
HEXPIRE @a 9 FIELDS 1|HEXPIRE @a 9 NX XX FIELDS|HEXPIRE @a 9 NX NX NX|HEXPIRE @a 9 NX FIELDS 1
HEXPIRE @a 9 FIELDS 2147483648 f|HEXPIRE @a 1.5 FIELDS 1 f|HEXPIRE @a 70368744177 FIELDS 1 f
HPEXPIREAT @a 70368744177664 FIELDS 1 f|HTTL @a FIELDS 1|HPERSIST @a 1 f g
WATCH @a|HPERSIST @a FIELDS 1 f|HEXPIRE @a 9 XX FIELDS 1 f|MULTI|EXEC|WATCH @a
HPERSIST @a FIELDS 1 g|MULTI|EXEC
EVAL return(redis.call('hexpire',KEYS[1],5000,'fields',1,'f')) 1 @a
HEXPIREAT @a 1 FIELDS 4 f g h i|EXISTS @a`;

/** Only Redis 8 accepts a condition after the fields. */
const NEWER_FIELDS = `
HGETEX @a EX 9 FIELDS 1 f|HSETEX @a FXX FIELDS 1 f 1|EXISTS @a|HSET @a f 1 g 2 h 3
HEXPIRE @a 5000 FIELDS 1 f NX|HEXPIRE @a 6000 FIELDS 2 f g LT
HSETEX @a KEEPTTL FIELDS 2 f 1 i 2|HSETEX @a FIELDS 1 g 1 PX 8000000|HGETEX @a FIELDS 1 h EX 4000
HTTL @a FIELDS 4 f g h i|HGETEX @a FIELDS 1 g|HGETEX @a FIELDS 1 f EX|HGETEX @a EX 9 FIELDS
HGETEX @a EX 9 PERSIST|HGETEX @a EX 9 x|HGETEX @a FIELDS -1 f|HSETEX @a FNX EX 9 FIELDS
HSETEX @a FIELDS 2 f 1 g|HSETEX @a FIELDS 1 f 1 PX|MULTI
HSETEX @b EX 5000 FIELDS 1 f 1|HTTL @b FIELDS 1 f|HEXPIRE @b -1 FIELDS 1 f|HGETDEL @b FIELDS 2 f f
EXEC|EVAL_RO return(redis.call('hgetex',KEYS[1],'fields',1,'f')) 1 @a`;

export const NEWER_SCRIPTS: readonly [name: string, reference: Reference, script: string][] = [
  ["SET and DELEX with conditions", "Redis 8", CONDITIONS],
  ["DELIFEQ", "Valkey", DELIFEQ],
  ["the options of 7.2 and 7.4", "Redis 7.4", OPTIONS],
  ["commands on the TTLs of fields", "Redis 7.4", FIELD_TTLS],
  ["HGETEX, HSETEX and HGETDEL", "Redis 8", NEWER_FIELDS],
];
