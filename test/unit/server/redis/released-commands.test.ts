/** A leader of the previous release would fail a new command, and apply the rest of its MULTI. */
import { expect, test } from "bun:test";
import { COMMANDS, PARENTS } from "#server/redis/commands/table/table.ts";

/** The commands of the previous release, as COMMAND LIST names them. */
const RELEASED = `acl acl|cat acl|help acl|whoami append auth bitcount bitfield bitfield_ro bitop
  bitpos blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin client client|caching
  client|getname client|getredir client|help client|id client|info client|kill client|list
  client|no-evict client|no-touch client|reply client|setinfo client|setname client|tracking
  client|trackinginfo client|unblock client|unpause command command|count command|docs
  command|getkeys command|getkeysandflags command|help command|info command|list config config|get
  config|help config|resetstat config|set copy dbsize decr decrby del delex delifeq discard dump
  echo eval eval_ro evalsha evalsha_ro exec exists expire expireat expiretime fcall fcall_ro
  flushall flushdb function function|delete function|flush function|help function|kill function|list
  function|load function|stats geoadd geodist geohash geopos georadius georadius_ro
  georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit getdel getex getrange
  getset hdel hello hexists hexpire hexpireat hexpiretime hget hgetall hgetdel hgetex hincrby
  hincrbyfloat hkeys hlen hmget hmset hpersist hpexpire hpexpireat hpexpiretime hpttl hrandfield
  hscan hset hsetex hsetnx hstrlen httl hvals incr incrby incrbyfloat info keys latency
  latency|doctor latency|help latency|history latency|latest latency|reset lcs lindex linsert llen
  lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim memory memory|help memory|purge
  memory|usage mget module module|help module|list monitor move mset msetnx multi object
  object|encoding object|freq object|help object|idletime object|refcount persist pexpire pexpireat
  pexpiretime pfadd pfcount pfmerge ping psetex psubscribe pttl publish pubsub pubsub|channels
  pubsub|help pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub punsubscribe quit
  randomkey readonly readwrite rename renamenx replconf replicaof reset restore restore-asking role
  rpop rpoplpush rpush rpushx sadd scan scard script script|debug script|exists script|flush
  script|help script|kill script|load sdiff sdiffstore select sentinel
  sentinel|get-master-addr-by-name sentinel|help sentinel|master sentinel|masters sentinel|replicas
  sentinel|sentinels sentinel|slaves set setbit setex setnx setrange sinter sintercard sinterstore
  sismember slaveof slowlog slowlog|get slowlog|help slowlog|len slowlog|reset smembers smismember
  smove sort sort_ro spop spublish srandmember srem sscan ssubscribe strlen subscribe substr sunion
  sunionstore sunsubscribe sync time touch ttl type unlink unsubscribe unwatch wait waitaof watch
  xack xadd xautoclaim xclaim xdel xgroup xgroup|create xgroup|createconsumer xgroup|delconsumer
  xgroup|destroy xgroup|help xgroup|setid xinfo xinfo|consumers xinfo|groups xinfo|help xinfo|stream
  xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore
  zincrby zinter zintercard zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange
  zrangebylex zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore
  zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore`;

const released = new Set(RELEASED.split(/\s+/));
const current = new Set([...PARENTS.keys(), ...Object.keys(COMMANDS)]);

test("the previous release has every command", () => {
  const advice = "See docs/develop/redis-command.md#rolling-upgrades.";
  expect([...current.difference(released)], advice).toEqual([]);
});

test("every command of the previous release still exists", () => {
  expect([...released.difference(current)]).toEqual([]);
});
