/** All commands, and a line of documentation for each. */

import type { Commands } from "../../session/client.ts";
import { CLIENTS } from "../clients/clients.ts";
import { TRANSACTIONS } from "../clients/multi.ts";
import { PUBSUB } from "../clients/pubsub.ts";
import { SESSION } from "../clients/session.ts";
import { TRACKING } from "../clients/tracking.ts";
import { WAITS } from "../clients/wait.ts";
import { FIELD_TTLS } from "../collections/field-ttls.ts";
import { HASHES } from "../collections/hashes.ts";
import { LISTS } from "../collections/lists.ts";
import { SETS } from "../collections/sets.ts";
import { SORTS } from "../collections/sort.ts";
import { GEO } from "../geo/geo.ts";
import { EXPIRY } from "../keys/expiry.ts";
import { FLUSHES } from "../keys/flush.ts";
import { KEYS, MEMORY } from "../keys/keys.ts";
import { OBJECT } from "../keys/object.ts";
import { RANDOM_KEY } from "../keys/random-key.ts";
import { SCANS } from "../keys/scan.ts";
import { FUNCTIONS } from "../scripting/functions.ts";
import { SCRIPTS } from "../scripting/scripts.ts";
import { CONFIG } from "../server/config.ts";
import { INFO } from "../server/info.ts";
import { SENTINEL } from "../server/sentinel.ts";
import { SLOWLOG } from "../server/slowlog.ts";
import { SORTED_RANGES } from "../sorted/sorted-ranges.ts";
import { SORTED_SETS } from "../sorted/sorted-sets.ts";
import { SORTED_UNIONS } from "../sorted/sorted-unions.ts";
import { STREAM_GROUPS } from "../streams/stream-groups.ts";
import { STREAM_INFO } from "../streams/stream-info.ts";
import { STREAM_PENDING } from "../streams/stream-pending.ts";
import { STREAM_READS } from "../streams/stream-reads.ts";
import { STREAMS } from "../streams/streams.ts";
import { BITMAPS } from "../strings/bitmaps.ts";
import { CONDITIONAL_DELETES } from "../strings/conditions.ts";
import { COUNTERS } from "../strings/counters.ts";
import { HYPERLOGLOGS } from "../strings/hyperloglogs.ts";
import { LCS } from "../strings/lcs.ts";
import { STRINGS } from "../strings/strings.ts";

export const COLLECTION_COMMANDS: Commands = {
  ...HASHES,
  ...FIELD_TTLS,
  ...SETS,
  ...LISTS,
  ...SORTED_SETS,
  ...SORTED_RANGES,
  ...SORTED_UNIONS,
  ...GEO,
  ...SORTS,
  ...STREAMS,
  ...STREAM_READS,
  ...STREAM_GROUPS,
  ...STREAM_PENDING,
  ...STREAM_INFO,
};

export const CATALOG: Commands = {
  ...STRINGS,
  ...LCS,
  ...CONDITIONAL_DELETES,
  ...COUNTERS,
  ...BITMAPS,
  ...HYPERLOGLOGS,
  ...EXPIRY,
  ...SCANS,
  ...TRANSACTIONS,
  ...WAITS,
  ...RANDOM_KEY,
  ...MEMORY,
  ...OBJECT,
  ...SESSION,
  ...CLIENTS,
  ...TRACKING,
  ...INFO,
  ...CONFIG,
  ...SENTINEL,
  ...SLOWLOG,
  ...FLUSHES,
  ...PUBSUB,
  ...COLLECTION_COMMANDS,
  ...KEYS,
  ...SCRIPTS,
  ...FUNCTIONS,
};

/**
 * What COMMAND DOCS says about each command, by group. A line has the Redis version that introduced
 * the command, its syntax (see syntax.ts) and a summary. An indented line continues the one before.
 */
export const MANUAL: Readonly<Record<string, string>> = {
  string: `
1.0.0 GET key: Returns a key's value.
1.0.0 MGET key [key ...]: Returns the value of each key, or nil for one that is absent.
2.2.0 STRLEN key: Returns how many bytes a value has.
2.4.0 GETRANGE key start end: Returns the bytes between two offsets, inclusive.
1.0.0 SUBSTR key start end: An older name for GETRANGE.
7.0.0 LCS key key [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]: Returns the longest
  subsequence that two values share.
1.0.0 SET key value [NX | XX | IFEQ old-value | IFNE old-value] [GET] [EX seconds | PX milliseconds
  | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]: Stores a value, optionally
  with a condition or a TTL.
1.0.0 SETNX key value: Stores a value unless the key exists.
2.0.0 SETEX key seconds value: Stores a value with a TTL in seconds.
2.6.0 PSETEX key milliseconds value: Stores a value with a TTL in milliseconds.
2.2.0 SETRANGE key offset value: Replaces bytes of a value, from an offset on.
1.0.1 MSET key value [key value ...]: Stores several values atomically.
1.0.1 MSETNX key value [key value ...]: Stores several values unless any of the keys exists.
1.0.0 GETSET key value: Stores a value and returns the one it replaces.
6.2.0 GETDEL key: Removes a key and returns the value it had.
8.4.0 DELEX key [IFEQ value | IFNE value]: Removes a key if its value is, or is not, this one.
9.0.0 DELIFEQ key value: Valkey's name for DELEX with IFEQ.
6.2.0 GETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT
  unix-time-milliseconds | PERSIST]: Returns a value and changes its TTL.
2.0.0 APPEND key value: Adds bytes to the end of a value.
1.0.0 INCR key: Adds 1 to a counter.
1.0.0 DECR key: Subtracts 1 from a counter.
1.0.0 INCRBY key increment: Adds an integer to a counter.
1.0.0 DECRBY key decrement: Subtracts an integer from a counter.
2.6.0 INCRBYFLOAT key amount: Adds a decimal number to a value.`,

  bitmap: `
2.2.0 GETBIT key offset: Returns one bit of a value.
2.2.0 SETBIT key offset value: Stores one bit and returns the one it replaces.
2.6.0 BITCOUNT key [start end [BYTE | BIT]]: Counts the bits that are 1.
2.8.7 BITPOS key bit [start [end [BYTE | BIT]]]: Returns the offset of the first 0 or 1.
2.6.0 BITOP operation destination key [key ...]: Stores the AND, OR, XOR or NOT of values.
3.2.0 BITFIELD key [<GET encoding offset | SET encoding offset value | INCRBY encoding offset
  increment | OVERFLOW mode> [operation ...]]: Reads and changes integers within a value.
6.0.0 BITFIELD_RO key [GET encoding offset [GET encoding offset ...]]: Reads integers in a value.`,

  hyperloglog: `
2.8.9 PFADD key [element [element ...]]: Records elements in a HyperLogLog.
2.8.9 PFCOUNT key [key ...]: Estimates how many distinct elements the keys have recorded together.
2.8.9 PFMERGE destination [source [source ...]]: Adds other HyperLogLogs to the first.`,

  hash: `
2.0.0 HGET key field: Returns a field's value.
2.0.0 HMGET key field [field ...]: Returns the value of each field, or nil for one that is absent.
2.0.0 HEXISTS key field: Tells whether a field is present.
3.2.0 HSTRLEN key field: Returns how many bytes a field's value has.
2.0.0 HLEN key: Counts the fields.
2.0.0 HKEYS key: Lists the fields.
2.0.0 HVALS key: Lists the values of all fields.
2.0.0 HGETALL key: Lists all fields with their values.
6.2.0 HRANDFIELD key [count [WITHVALUES]]: Picks fields at random.
2.8.0 HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]: Returns a page of fields.
2.0.0 HSET key field value [field value ...]: Stores fields and counts the new ones.
2.0.0 HMSET key field value [field value ...]: Like HSET, but replies OK.
2.0.0 HSETNX key field value: Stores a field unless it exists.
2.0.0 HDEL key field [field ...]: Removes fields and counts those that existed.
2.0.0 HINCRBY key field increment: Adds an integer to a field.
2.6.0 HINCRBYFLOAT key field increment: Adds a decimal number to a field.
7.4.0 HTTL key FIELDS numfields field [field ...]: Returns the seconds that each field has left.
7.4.0 HPTTL key FIELDS numfields field [field ...]: Like HTTL, in milliseconds.
7.4.0 HEXPIRETIME key FIELDS numfields field [field ...]: Returns when each field expires.
7.4.0 HPEXPIRETIME key FIELDS numfields field [field ...]: Like HEXPIRETIME, in milliseconds.
7.4.0 HEXPIRE key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]: Sets their TTLs.
7.4.0 HPEXPIRE key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]: Like
  HEXPIRE, in milliseconds.
7.4.0 HEXPIREAT key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]: Sets
  when fields expire.
7.4.0 HPEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]:
  Like HEXPIREAT, in milliseconds.
7.4.0 HPERSIST key FIELDS numfields field [field ...]: Removes the TTLs of fields.
8.0.0 HGETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT
  unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]: Reads and renews fields.
8.0.0 HSETEX key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT
  unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]: Stores fields.
8.0.0 HGETDEL key FIELDS numfields field [field ...]: Removes fields and returns their values.`,

  set: `
1.0.0 SCARD key: Counts the members.
1.0.0 SISMEMBER key member: Tells whether a member is present.
6.2.0 SMISMEMBER key member [member ...]: Tells for each member whether it is present.
1.0.0 SMEMBERS key: Lists the members.
1.0.0 SRANDMEMBER key [count]: Picks members at random.
2.8.0 SSCAN key cursor [MATCH pattern] [COUNT count]: Returns a page of members.
1.0.0 SUNION key [key ...]: Lists the members that are in any of the sets.
1.0.0 SINTER key [key ...]: Lists the members that are in all of the sets.
1.0.0 SDIFF key [key ...]: Lists the members that are only in the first set.
7.0.0 SINTERCARD numkeys key [key ...] [LIMIT limit]: Counts the members that are in all sets.
1.0.0 SADD key member [member ...]: Adds members and counts the new ones.
1.0.0 SREM key member [member ...]: Removes members and counts those that existed.
1.0.0 SPOP key [count]: Removes members at random and returns them.
1.0.0 SMOVE source destination member: Transfers a member to another set.
1.0.0 SUNIONSTORE destination key [key ...]: Saves the result of SUNION.
1.0.0 SINTERSTORE destination key [key ...]: Saves the result of SINTER.
1.0.0 SDIFFSTORE destination key [key ...]: Saves the result of SDIFF.`,

  list: `
1.0.0 LLEN key: Counts the elements.
1.0.0 LINDEX key index: Returns the element at an index.
1.0.0 LRANGE key start stop: Returns the elements between two indexes, inclusive.
6.0.6 LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len]: Finds an element's indexes.
1.0.0 LPUSH key element [element ...]: Adds elements at the head.
1.0.0 RPUSH key element [element ...]: Adds elements at the tail.
2.2.0 LPUSHX key element [element ...]: Like LPUSH, if the list exists.
2.2.0 RPUSHX key element [element ...]: Like RPUSH, if the list exists.
1.0.0 LSET key index element: Replaces the element at an index.
2.2.0 LINSERT key <BEFORE | AFTER> pivot element: Adds an element next to another.
1.0.0 LREM key count element: Removes the elements that equal this one.
1.0.0 LTRIM key start stop: Keeps only the elements between two indexes.
1.0.0 LPOP key [count]: Takes elements from the head.
1.0.0 RPOP key [count]: Takes elements from the tail.
2.0.0 BLPOP key [key ...] timeout: Takes the head of the first list that has one, or waits for it.
2.0.0 BRPOP key [key ...] timeout: Takes the tail of the first list that has one, or waits for it.
6.2.0 LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>: Transfers an element between lists.
6.2.0 BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout: Like LMOVE, but waits.
1.2.0 RPOPLPUSH source destination: Transfers one list's tail to another's head.
2.2.0 BRPOPLPUSH source destination timeout: Like RPOPLPUSH, but waits.
7.0.0 LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]: Takes elements from the first list
  that has any.
7.0.0 BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]: Like LMPOP, but waits.`,

  "sorted-set": `
1.2.0 ZCARD key: Counts the members.
1.2.0 ZSCORE key member: Returns a member's score.
6.2.0 ZMSCORE key member [member ...]: Returns each member's score, or nil for one that is absent.
2.0.0 ZRANK key member [WITHSCORE]: Counts the members that come before this one.
2.0.0 ZREVRANK key member [WITHSCORE]: Counts the members that come after this one.
6.2.0 ZRANDMEMBER key [count [WITHSCORES]]: Picks members at random.
2.8.0 ZSCAN key cursor [MATCH pattern] [COUNT count]: Returns a page of members with their scores.
2.0.0 ZCOUNT key min max: Counts the members between two scores.
2.8.9 ZLEXCOUNT key min max: Counts the members between two names, if all scores are equal.
1.2.0 ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]: Lists the
  members between two ranks, scores or names.
1.2.0 ZREVRANGE key start stop [WITHSCORES]: Like ZRANGE with REV.
1.0.5 ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]: Like ZRANGE with BYSCORE.
2.2.0 ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]: Like ZRANGE with BYSCORE REV.
2.8.9 ZRANGEBYLEX key min max [LIMIT offset count]: Like ZRANGE with BYLEX.
2.8.9 ZREVRANGEBYLEX key max min [LIMIT offset count]: Like ZRANGE with BYLEX REV.
6.2.0 ZUNION numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]
  [WITHSCORES]: Lists the members that are in any of the keys, with combined scores.
6.2.0 ZINTER numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]
  [WITHSCORES]: Lists the members that are in all of the keys, with combined scores.
6.2.0 ZDIFF numkeys key [key ...] [WITHSCORES]: Lists the members that are only in the first key.
7.0.0 ZINTERCARD numkeys key [key ...] [LIMIT limit]: Counts the members that are in all keys.
1.2.0 ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]: Stores members with
  their scores and counts the new ones.
1.2.0 ZINCRBY key amount member: Adds a number to a member's score.
1.2.0 ZREM key member [member ...]: Removes members and counts those that existed.
2.0.0 ZREMRANGEBYRANK key start stop: Removes the members between two ranks.
1.2.0 ZREMRANGEBYSCORE key min max: Removes the members between two scores.
2.8.9 ZREMRANGEBYLEX key min max: Removes the members between two names, if all scores are equal.
5.0.0 ZPOPMIN key [count]: Takes members from the low end.
5.0.0 ZPOPMAX key [count]: Takes members from the high end.
5.0.0 BZPOPMIN key [key ...] timeout: Like ZPOPMIN on the first key that has a member, or waits.
5.0.0 BZPOPMAX key [key ...] timeout: Like ZPOPMAX on the first key that has a member, or waits.
7.0.0 ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]: Takes members from the first key that
  has any.
7.0.0 BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]: Like ZMPOP, but waits.
6.2.0 ZRANGESTORE destination source min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]: Saves
  the result of ZRANGE.
2.0.0 ZUNIONSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM |
  MIN | MAX>]: Saves the result of ZUNION.
2.0.0 ZINTERSTORE destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM |
  MIN | MAX>]: Saves the result of ZINTER.
6.2.0 ZDIFFSTORE destination numkeys key [key ...]: Saves the result of ZDIFF.`,

  geo: `
3.2.0 GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]: Stores
  places in a sorted set and counts the new ones.
3.2.0 GEOPOS key [member [member ...]]: Returns each place's longitude and latitude.
3.2.0 GEOHASH key [member [member ...]]: Returns each place's standard geohash.
3.2.0 GEODIST key member1 member2 [M | KM | FT | MI]: Measures how far apart two places are.
6.2.0 GEOSEARCH key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius unit |
  BYBOX width height unit> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]:
  Lists the places in a circle or box.
6.2.0 GEOSEARCHSTORE destination source <FROMMEMBER member | FROMLONLAT longitude latitude>
  <BYRADIUS radius unit | BYBOX width height unit> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]:
  Saves the result of GEOSEARCH.
3.2.0 GEORADIUS key longitude latitude radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]]
  [WITHCOORD] [WITHDIST] [WITHHASH] [STORE key | STOREDIST key]: Lists or saves the places around
  a position.
3.2.10 GEORADIUS_RO key longitude latitude radius <M | KM | FT | MI> [ASC | DESC] [COUNT count
  [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]: Like GEORADIUS, but only reads.
3.2.0 GEORADIUSBYMEMBER key member radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]]
  [WITHCOORD] [WITHDIST] [WITHHASH] [STORE key | STOREDIST key]: Lists or saves the places around
  another.
3.2.10 GEORADIUSBYMEMBER_RO key member radius <M | KM | FT | MI> [ASC | DESC] [COUNT count [ANY]]
  [WITHCOORD] [WITHDIST] [WITHHASH]: Like GEORADIUSBYMEMBER, but only reads.`,

  stream: `
5.0.0 XLEN key: Counts the entries.
5.0.0 XRANGE key first last [COUNT count]: Lists the entries between two IDs, oldest first.
5.0.0 XREVRANGE key last first [COUNT count]: Lists the entries between two IDs, newest first.
5.0.0 XREAD [COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]: Lists each
  stream's entries after an ID, and can wait for one.
5.0.0 XADD key [NOMKSTREAM] [<MAXLEN | MINID> [operator] threshold [LIMIT count]] id field value
  [field value ...]: Adds an entry and returns its ID, which is generated if given as *.
5.0.0 XTRIM key <MAXLEN | MINID> [operator] threshold [LIMIT count]: Removes the oldest entries;
  with the operator ~, only a limited number.
5.0.0 XDEL key id [id ...]: Removes entries and counts those that existed.
5.0.0 XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]: Sets the ID
  that new entries must exceed.
5.0.0 XGROUP: Manages consumer groups.
5.0.0 XGROUP CREATE key group id [MKSTREAM] [ENTRIESREAD entries-read]: Adds a group that delivers
  the entries after an ID, or with $, only future ones.
5.0.0 XGROUP SETID key group id [ENTRIESREAD entries-read]: Makes a group continue after an ID.
5.0.0 XGROUP DESTROY key group: Removes a group with its consumers and pending entries.
6.2.0 XGROUP CREATECONSUMER key group consumer: Adds a consumer without reading.
5.0.0 XGROUP DELCONSUMER key group consumer: Removes a consumer with its pending entries.
5.0.0 XGROUP HELP: Lists the subcommands of XGROUP.
5.0.0 XREADGROUP GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key
  ...] id [id ...]: Delivers new entries if the ID is >, or else the consumer's pending ones.
5.0.0 XACK key group id [id ...]: Marks pending entries as processed.
5.0.0 XPENDING key group [[IDLE min-idle-time] start end count [consumer]]: Counts or lists the
  entries that were delivered but not acknowledged.
5.0.0 XCLAIM key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds]
  [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]: Takes over these pending entries.
6.2.0 XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID]: Takes over pending
  entries that have been idle for long enough.
5.0.0 XINFO: Describes streams and their groups.
5.0.0 XINFO STREAM key [FULL [COUNT count]]: Describes a stream, optionally with all its groups.
5.0.0 XINFO GROUPS key: Reports each group's position, lag and number of pending entries.
5.0.0 XINFO CONSUMERS key group: Reports each consumer's idle time and number of pending entries.
5.0.0 XINFO HELP: Lists the subcommands of XINFO.`,

  generic: `
1.0.0 EXISTS key [key ...]: Counts how many of the keys are present.
3.2.1 TOUCH key [key ...]: Counts keys like EXISTS, which also counts as their use.
1.0.0 TYPE key: Names the kind of value that a key holds.
1.0.0 DEL key [key ...]: Removes keys and counts those that existed.
4.0.0 UNLINK key [key ...]: The same as DEL.
1.0.0 RENAME key newkey: Gives a key another name, replacing any key of that name.
1.0.0 RENAMENX key newkey: Gives a key another name unless that name is taken.
6.2.0 COPY source destination [DB destination-db] [REPLACE]: Duplicates a value and its TTL.
1.0.0 MOVE key db: Transfers a key to a different database.
1.0.0 SORT key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC]
  [ALPHA] [STORE destination]: Orders the elements of a list, set or sorted set.
7.0.0 SORT_RO key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC]
  [ALPHA]: Like SORT, but only reads.
2.2.3 OBJECT: Describes a key in the terms of Redis.
2.2.3 OBJECT ENCODING key: Names the encoding that Redis would choose for a value.
2.2.3 OBJECT REFCOUNT key: Returns 1 for a key that exists, because values are not shared.
2.2.3 OBJECT IDLETIME key: Returns 0 for a key that exists; kvnode keeps no access times.
4.0.0 OBJECT FREQ key: Fails for a key that exists, because accesses are not counted.
6.2.0 OBJECT HELP: Lists the subcommands of OBJECT.
1.0.0 TTL key: Returns the seconds until a key expires.
2.6.0 PTTL key: Returns the milliseconds until a key expires.
7.0.0 EXPIRETIME key: Returns when a key expires, in Unix seconds.
7.0.0 PEXPIRETIME key: Returns when a key expires, in Unix milliseconds.
1.0.0 EXPIRE key seconds [NX | XX | GT | LT]: Gives a key a TTL in seconds.
2.6.0 PEXPIRE key milliseconds [NX | XX | GT | LT]: Gives a key a TTL in milliseconds.
1.2.0 EXPIREAT key unix-time-seconds [NX | XX | GT | LT]: Makes a key expire at a given time.
2.6.0 PEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT]: A more precise EXPIREAT.
2.2.0 PERSIST key: Clears a key's TTL.
2.8.0 SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]: Lists keys in order, page by page.
1.0.0 KEYS pattern: Lists the keys that match a glob, in one reply.
1.0.0 RANDOMKEY: Picks one of the database's keys.
3.0.0 WAIT numreplicas timeout: Blocks until enough followers have this connection's writes.
7.2.0 WAITAOF numlocal numreplicas timeout: Like WAIT, for the disks of the leader and followers.`,

  transactions: `
1.2.0 MULTI: Starts queuing commands for EXEC.
1.2.0 EXEC: Applies the queued commands atomically.
2.0.0 DISCARD: Drops the queued commands.
2.2.0 WATCH key [key ...]: Makes the next EXEC fail if one of the keys changes.
2.2.0 UNWATCH: Cancels every WATCH of this connection.`,

  scripting: `
2.6.0 EVAL script numkeys [key [key ...]] [arg [arg ...]]: Runs Lua code atomically at the leader.
2.6.0 EVALSHA sha1 numkeys [key [key ...]] [arg [arg ...]]: Runs a loaded script.
7.0.0 EVAL_RO script numkeys [key [key ...]] [arg [arg ...]]: Like EVAL, but refuses writes.
7.0.0 EVALSHA_RO sha1 numkeys [key [key ...]] [arg [arg ...]]: Like EVALSHA, but refuses writes.
7.0.0 FCALL function numkeys [key [key ...]] [arg [arg ...]]: Runs a function at the leader.
7.0.0 FCALL_RO function numkeys [key [key ...]] [arg [arg ...]]: Runs a function that only reads.
7.0.0 FUNCTION: Manages libraries of functions.
7.0.0 FUNCTION LOAD [REPLACE] function-code: Stores a library and returns its name.
7.0.0 FUNCTION DELETE library-name: Removes a library with its functions.
7.0.0 FUNCTION FLUSH [ASYNC | SYNC]: Removes all libraries.
7.0.0 FUNCTION LIST [LIBRARYNAME library-name-pattern] [WITHCODE]: Describes the libraries.
7.0.0 FUNCTION STATS: Counts the libraries and their functions.
7.0.0 FUNCTION KILL: Has nothing to stop, because a function ends when its budget is spent.
7.0.0 FUNCTION HELP: Lists the subcommands of FUNCTION.
2.6.0 SCRIPT: Manages loaded scripts.
2.6.0 SCRIPT LOAD script: Stores a script for EVALSHA and returns its digest.
2.6.0 SCRIPT EXISTS sha1 [sha1 ...]: Reports which of the scripts are loaded.
2.6.0 SCRIPT FLUSH [ASYNC | SYNC]: Forgets all loaded scripts.
2.6.0 SCRIPT KILL: Has nothing to stop, because a script ends when its budget is spent.
5.0.0 SCRIPT HELP: Lists the subcommands of SCRIPT.`,

  pubsub: `
2.0.0 PUBLISH channel message: Sends a message to a channel's subscribers at all nodes.
2.0.0 SUBSCRIBE channel [channel ...]: Starts receiving the messages of channels.
2.0.0 PSUBSCRIBE pattern [pattern ...]: Starts receiving from channels that match a glob.
2.0.0 UNSUBSCRIBE [channel [channel ...]]: Ends these channel subscriptions, or all.
2.0.0 PUNSUBSCRIBE [pattern [pattern ...]]: Ends these pattern subscriptions, or all.
7.0.0 SPUBLISH shardchannel message: Sends a message to a shard channel's subscribers at all nodes.
7.0.0 SSUBSCRIBE shardchannel [shardchannel ...]: Starts receiving the messages of shard channels.
7.0.0 SUNSUBSCRIBE [shardchannel [shardchannel ...]]: Ends these shard subscriptions, or all.
2.8.0 PUBSUB: Reports on subscriptions.
2.8.0 PUBSUB CHANNELS [pattern]: Names the channels that have subscribers.
2.8.0 PUBSUB NUMSUB [channel [channel ...]]: Counts each channel's subscribers.
7.0.0 PUBSUB SHARDCHANNELS [pattern]: Names the shard channels that have subscribers.
7.0.0 PUBSUB SHARDNUMSUB [shardchannel [shardchannel ...]]: Counts each one's subscribers.
2.8.0 PUBSUB NUMPAT: Counts the distinct patterns that have subscribers.
6.2.0 PUBSUB HELP: Lists the subcommands of PUBSUB.`,

  connection: `
6.0.0 HELLO [protover [AUTH username password] [SETNAME clientname]]: Selects RESP2 or RESP3.
1.0.0 AUTH [username] password: Logs in with a token as the password.
1.0.0 QUIT: Ends the connection after the pending replies.
6.2.0 RESET: Returns the connection to its initial state.
1.0.0 PING [message]: Replies with PONG, or with the message.
1.0.0 ECHO message: Replies with the message.
1.0.0 SELECT index: Switches this connection to a database.
3.0.0 READONLY: Lets this connection read from the local replica, which may be stale.
3.0.0 READWRITE: Returns this connection to fresh reads.
2.4.0 CLIENT: Inspects and controls connections.
5.0.0 CLIENT ID: Returns this connection's number.
2.6.9 CLIENT SETNAME connection-name: Labels this connection.
2.6.9 CLIENT GETNAME: Returns the label from CLIENT SETNAME.
7.2.0 CLIENT SETINFO <LIB-NAME libname | LIB-VER libver>: Records which library is connected.
7.2.0 CLIENT NO-TOUCH <ON | OFF>: Is accepted, and has no effect.
7.0.0 CLIENT NO-EVICT <ON | OFF>: Is accepted, and has no effect.
6.2.0 CLIENT INFO: Describes this connection in one line.
2.4.0 CLIENT LIST [TYPE <NORMAL | PUBSUB> | ID client-id [client-id ...]]: Describes each
  connection that the token may see, at all nodes.
2.4.0 CLIENT KILL <address | ID client-id | ADDR address | LADDR address | USER username | TYPE
  type | MAXAGE seconds> [SKIPME <YES | NO>]: Closes the matching connections, at all nodes.
5.0.0 CLIENT UNBLOCK client-id [TIMEOUT | ERROR]: Ends a connection's wait for keys.
3.2.0 CLIENT REPLY <ON | OFF | SKIP>: Suppresses this connection's replies, or only the next one.
6.0.0 CLIENT TRACKING <ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST]
  [OPTIN] [OPTOUT] [NOLOOP]: Reports changes of the keys that this connection caches.
6.0.0 CLIENT CACHING <YES | NO>: Decides whether the next command's keys are tracked.
6.2.0 CLIENT TRACKINGINFO: Describes this connection's tracking.
6.0.0 CLIENT GETREDIR: Returns the connection that gets this one's invalidations.
5.0.0 CLIENT HELP: Lists the subcommands of CLIENT.`,

  server: `
1.0.0 DBSIZE: Counts the database's keys.
1.0.0 FLUSHDB [ASYNC | SYNC]: Empties this database, within the token's prefix.
1.0.0 FLUSHALL [ASYNC | SYNC]: Empties every database, within the token's prefix.
1.0.0 MONITOR: Streams the commands of this node's clients.
1.0.0 INFO [section [section ...]]: Reports this node's state and counters.
2.6.0 TIME: Reads this node's wall clock.
2.0.0 CONFIG: Reads and changes settings.
2.0.0 CONFIG GET parameter [parameter ...]: Returns the settings that match a glob.
2.0.0 CONFIG SET parameter value [parameter value ...]: Sets notify-keyspace-events at all nodes.
2.0.0 CONFIG RESETSTAT: Sets the counters in this node's INFO to zero.
5.0.0 CONFIG HELP: Lists the subcommands of CONFIG.
4.0.0 MEMORY: Reports on memory.
4.0.0 MEMORY USAGE key [SAMPLES count]: Returns the bytes that kvnode counts for a key.
4.0.0 MEMORY HELP: Lists the subcommands of MEMORY.
6.0.0 ACL: Reports on access, which tokens control.
6.0.0 ACL WHOAMI: Returns the name of this connection's token, or "default".
6.0.0 ACL HELP: Lists the subcommands of ACL.
4.0.0 MODULE: Reports on modules.
4.0.0 MODULE LIST: Returns an empty list, because kvnode has no modules.
5.0.0 MODULE HELP: Lists the subcommands of MODULE.
2.8.12 ROLE: Reports this node as a master, because every node accepts writes.
2.8.4 SENTINEL: Tells clients which node to connect to.
2.8.4 SENTINEL GET-MASTER-ADDR-BY-NAME master-name: Returns the leader's host and port.
2.8.4 SENTINEL MASTER master-name: Describes the leader.
2.8.4 SENTINEL MASTERS: Describes the leader, in a list of one.
2.8.4 SENTINEL SENTINELS master-name: Describes the other nodes that have a Redis port.
5.0.0 SENTINEL REPLICAS master-name: Returns an empty list, because every node is a master.
2.8.0 SENTINEL SLAVES master-name: The older name of SENTINEL REPLICAS.
6.2.0 SENTINEL HELP: Lists the subcommands of SENTINEL.
2.2.12 SLOWLOG: Inspects this node's slow requests.
2.2.12 SLOWLOG GET [count]: Returns the latest slow requests.
2.2.12 SLOWLOG LEN: Counts the recorded slow requests.
2.2.12 SLOWLOG RESET: Forgets the recorded slow requests.
6.2.0 SLOWLOG HELP: Lists the subcommands of SLOWLOG.
2.8.13 COMMAND: Returns the arity, flags and key positions of every command.
2.8.13 COMMAND INFO [command-name [command-name ...]]: Like COMMAND, for the named commands.
7.0.0 COMMAND DOCS [command-name [command-name ...]]: Returns summaries and syntax.
2.8.13 COMMAND GETKEYS command [arg [arg ...]]: Tells which arguments of a command are keys.
7.0.0 COMMAND GETKEYSANDFLAGS command [arg [arg ...]]: Also tells how each key is used.
2.8.13 COMMAND COUNT: Counts the supported commands.
7.0.0 COMMAND LIST [FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]: Names the
  supported commands and subcommands.
5.0.0 COMMAND HELP: Lists the subcommands of COMMAND.`,
};
