/**
 * Scripts whose replies must equal those of Redis 7.4. After a change, run record.ts, which stores
 * Redis's replies in recorded.json.
 */

export const KEYS = ["first", "second"];
export const ARGS = ["10", "", "a\0\xff\r\nb"];

/** The data that the scripts read. */
export const SETUP = [
  "SET text hello",
  "HSET hash a 1 b 2",
  "SADD set 1 2 3",
  "ZADD zset 1.5 a inf b",
];

/** The commands that the scripts call, besides ECHO. */
export const COMMANDS = [
  ...["PING", "GET text", "GET none", "INCR text", "GET hash", "STRLEN text", "TTL none"],
  ...["MGET text none", "HGETALL hash", "HGETALL none", "SMEMBERS set", "LPOP none 1"],
  ...["ZSCORE zset a", "ZSCORE zset b", "ZRANGE zset 0 -1 WITHSCORES"],
  ...["bignum", "verbatim", "true", "false"].map((type) => `DEBUG PROTOCOL ${type}`),
];

/** One script per line, in which ¶ stands for a line break. */
function lines(text: TemplateStringsArray): string[] {
  return String.raw(text)
    .trim()
    .split("\n")
    .map((line) => line.replaceAll("¶", "\n"));
}

const CALLS = COMMANDS.flatMap((command) => {
  const args = `'${command.replaceAll(" ", "','")}'`;
  return [`return redis.pcall(${args})`, `redis.setresp(3) return redis.pcall(${args})`];
});

const RESULTS = lines`
return
return 1, 2
return {nil, 1}
return {1, -3.99, -0.5, 'a', true, false, {2, {}}, nil, 5}
return {2^53, 2^53 + 2, -2^62, 2^63, -2^64, 1/0, 0/0}
return {KEYS, ARGV, #KEYS, #ARGV[3]}
return {tostring, coroutine.create(function() end), cjson.null}
local t = {} for i = 5, 1, -1 do t[i] = i end return t
redis.setresp(3) return {true, false}
return {ok = 'fine'}
return {ok = 'a\r\nb\0c'}
return {ok = 1, 7}
return {err = 'CODE text', ok = 'fine'}
return {err = 'word'}
return {err = ''}
return {err = '\r\na\r\nb\r\n'}
return {err = '-a\0b'}
return {1, {err = 'inner'}, {ok = 'fine'}}
return {{double = 3.14}, {double = 1e100}, {double = 2}, {double = -1/0}, {double = '1'}}
return {{big_number = '123\n4'}, {big_number = 1}}
return {verbatim_string = {format = 'markdown', string = 'a\0b'}}
return {{verbatim_string = {format = 'x', string = ''}}, {verbatim_string = {format = 'txt'}}}
return {map = {a = 1, b = {2}, [3] = true, 'x'}}
return {{set = {a = true, b = false, 4}}, {map = {}}, {set = {}}, {map = 1}}
return setmetatable({}, {__index = function() return 'x' end})
return redis.status_reply('fine')
return {redis.status_reply(), redis.status_reply(1), redis.error_reply('a', 'b')}
return {redis.error_reply('word'), redis.error_reply('My text'), redis.error_reply('-X y\r\n')}
return {redis.error_reply('').err, redis.error_reply('-').err, redis.error_reply(' a').err}
`;

const ERRORS = lines`
return (
¶¶return 1 +* 2
error('text')
¶¶error('text', 0)
error()
error(42)
error({err = 'CODE text'})
error(redis.error_reply('word'))
assert(false)
assert(nil, 'why')
local function f()¶ local t = nil¶ return t.x¶end¶f()
return 1 + {}
return missing
return _G[true]
created = 1
redis.call = nil
rawset(_G, 'x', 1)
setmetatable(_G, nil)
getmetatable('').__index = nil
getmetatable(_G).__index = nil
string.rep = nil
math.random = nil
struct.pack = nil
table.insert(cjson, 1)
KEYS = {}
KEYS[1] = 'changed' return KEYS
return {pcall(function() return io end)}
return {pcall(function() return io, debug end)}
print('x')
return require('os')
return dofile
return loadfile
return getfenv
return setfenv
return newproxy
return loadstring('return 1 + 1')()
return {select(2, loadstring(string.dump(function() end), 'dumped'))}
loadstring('\nerror("inner")', 'name')()
loadstring([[¶error("inner")]], '=name')()
¶redis.call('INCR', 'text')
local function f()¶return redis.call('GET', 'hash')¶end¶f()
return redis.call()
return redis.pcall()
return redis.call('ECHO', {})
return redis.pcall('ECHO', true)
return redis.pcall('ECHO', nil)
return cjson.encode(redis.pcall('INCR', 'text').ignore_error_stats_update)
return {pcall(redis.call, 'INCR', 'text')}
return {pcall(error, {err = 'text'})}
return {pcall(error, 'text')}
return {pcall(function(...) return ... end, 1, 2, 3)}
return {pcall(nil)}
return {xpcall(function() redis.call('INCR', 'text') end, function(e) return e.err end)}
local function f() return 1 + f() end f()
local function f() return string.gsub('a', 'a', f) end f()
coroutine.yield()
return coroutine.wrap(function() coroutine.yield(redis.call('PING')) end)()
return {coroutine.resume(coroutine.create(function() redis.call('INCR', 'text') end))}
coroutine.wrap(function()¶error('inner') end)()
table.sort({1, 2, 3}, function()¶redis.call('INCR', 'text') end)
return {unpack({}, 1, 1e5)}
return {unpack({}, -2^31, 2^31 - 1)}
`;

const REDIS = lines`
local r = {} for k in pairs(_G) do r[#r + 1] = k:match('^[^_o].*') end table.sort(r) return r
return _VERSION
return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING}
return {redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL}
return {redis.replicate_commands(), redis.breakpoint(), redis.debug('x')}
return {redis.sha1hex(''), redis.sha1hex(ARGV[3]), redis.sha1hex(1.5), redis.sha1hex({})}
redis.sha1hex()
return redis.log(redis.LOG_DEBUG, 'a', 1)
redis.log(1)
redis.log('x', 'y')
redis.log(4, 'y')
redis.setresp()
redis.setresp(4)
return redis.set_repl(redis.REPL_ALL)
redis.set_repl()
redis.set_repl(4)
return {redis.call('ECHO', 1.1), redis.call('ECHO', 1e17), redis.call('ECHO', 1700000000123)}
return {redis.call('ECHO', 2^-20), redis.call('ECHO', 1/0), redis.call('ECHO', 0 * -#KEYS)}
return {redis.call('ECHO', 2^53), redis.call('ECHO', -7), redis.call('ECHO', ARGV[3])}
return #redis.call('ECHO', string.rep('ab', 50000))
return {type(redis.call('GET', 'none')), type(redis.call('PING')), redis.call('PING').ok}
redis.setresp(3) return type(redis.call('GET', 'none'))
#!lua¶return 1
#!lua flags=no-writes,allow-stale flags=¶error('line 2')
#!lua flags=allow-oom,no-cluster,allow-cross-slot-keys  ¶return 1
#!lua
#!¶return 1
#!python¶return 1
#!LUA¶return 1
#!lua flags=fast¶return 1
#!lua flags=no-writes,¶return 1
#!lua name=x¶return 1
`;

const LIBRARIES = lines`
return {tostring(10/2), tostring(1e15), tostring(0.1), 1700000000123 .. '', tostring(-1/0)}
return string.format('%d %5d %i %x %X %o %u', 1700000000123, -2^40, 3.9, 2^40, -1, 2^33, 2^32)
return string.format('%013d %.3f %g %e %c %5s %q %%', 2^35, 1/3, 1e20, 12.5, 65, 'a', ARGV[3])
return {tonumber('10'), tonumber('007'), tonumber(' 1e3 '), tonumber('0x1ffffffff'), tonumber(-2)}
return {tonumber('1700000000123'), tonumber('12345678901234567'), tonumber('-5'), tonumber('1', 10)}
return {type(tonumber('')), type(tonumber('1x')), type(tonumber({})), type(tonumber(nil))}
return {tonumber('ffffffffffff', 16), tonumber(' 0xFF ', 16), tonumber('zz', 36), tonumber(11, 2)}
return {tostring(tonumber('-1', 16)), tostring(tonumber(('f'):rep(20), 16)), tonumber('00', 2)}
return {type(tonumber('2', 2)), type(tonumber('', 8)), type(tonumber('0x', 16))}
tonumber()
tonumber('1', 99)
tonumber({}, 16)
return {('ab'):rep(3), ('a'):rep(0), ('a'):rep(-1), (''):rep(5), string.rep(1, '2.5')}
string.rep('a')
return {('a,b'):match('(.),(.)'), ('abc'):gsub('%w', '%0%0'), ('abc'):find('c'), ('aB'):upper()}
local t = {'b', 'a', 'C', '\255'} table.sort(t) return table.concat(t, ',')
return {math.floor(2^40 + 0.5), math.fmod(2^40 + 1, 7), 2^40 % 1000, tostring(math.pow(2, 0.5))}
math.randomseed(7) return {math.random(1000), math.random(-5, 5), tostring(math.random())}
math.randomseed(1700000000123) return math.random(2^31 - 1)
math.randomseed('-3') return math.random(1e6)
math.random(0)
math.random(2, 1)
math.random(1, 2, 3)
math.randomseed()
return {bit.band(0xff, 0x0f), bit.lshift(1, 31), bit.tohex(-1), bit.bxor(2^40 + 5, 1)}
return cjson.encode({1, 'a/\0', {}, true, cjson.null, 1700000000123, 0.1, {a = 1}})
return cjson.encode(cjson.decode('{"a":[1,2.5,null,"\\u00e9",1700000000123]}'))
return cjson.decode('{')
return cjson.encode({[1] = 1, [100] = 2})
return cjson.encode(0/0)
local t = {} t[1] = t return cjson.encode(t)
return cjson.decode(('['):rep(1001))
return #cjson.encode(cjson.decode(('['):rep(1000) .. (']'):rep(1000)))
return cmsgpack.pack({1, -1, 300, -70000, 1.5, 0.1, 'a', true, {a = 1}})
return cmsgpack.pack(2^31, 2^32 + 1, 1700000000123, -2^40, 2^53)
return {cmsgpack.unpack(cmsgpack.pack(1700000000123, -2^40, 2^31, {1, {2}}))}
return {cmsgpack.unpack('\207\0\0\1\139\207\229\104\123\206\255\255\255\255')}
return {cmsgpack.unpack_one('\1\2')}
local t = {} t[1] = t return cmsgpack.pack(t)
cmsgpack.unpack('\146\1')
return struct.pack('>bBhHiIlLT', -1, 255, -2, 2, -3, 3, -2^40, 1700000000123, 5)
return struct.pack('<i3 I8 >i16 fd x s c2 c0', -2, 2^63, -1, 1.5, 0.1, 'a', 'bcd', 'ef')
return {struct.pack('!bi8b!2i4', 1, 2, 3, 4), struct.size('!bdbhc3l'), struct.size('')}
return {struct.unpack('>lLi3I3', struct.pack('>lLi3I3', -2^40, 1700000000123, -2, -2))}
return {struct.unpack('dBc0sxf', struct.pack('dBc0sxf', 5, 2, 'ab', 'cd', 7))}
return {struct.unpack('!4bi', 'abcdefghijkl', 3)}
struct.pack('i', {})
struct.pack('c3', 'a')
struct.pack('y')
struct.pack('b2', 1)
struct.pack('i33', 1)
struct.pack('!3')
struct.pack('c99999999999')
struct.unpack('i', 'a')
struct.unpack('s', 'a')
struct.unpack('c0', 'a')
struct.unpack('b', 'a', 0)
struct.unpack(('b'):rep(9000), ('a'):rep(9000))
struct.size('s')
struct.size('c0')
`;

export const CORPUS = { CALLS, RESULTS, ERRORS, REDIS, LIBRARIES };
