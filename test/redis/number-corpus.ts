/** Lua expressions that convert numbers, and the numbers that script-numbers.test.ts gives them. */
import { times } from "./wire.ts";

const POWERS = [7, 8, 15, 16, 24, 31, 32, 51, 52, 53, 62, 63, 64];

/** A power of two and its neighbors, which are 0.5 and 1 away as long as doubles allow that. */
function around(power: number): number[] {
  const steps = power < 53 ? [0.5, 1] : [2 ** (power - 53), 2 ** (power - 52)];
  return [0, ...steps, ...steps.map((step) => -step)].map((step) => 2 ** power + step);
}

const MAGNITUDES = [
  ...[0, 0.1, 0.5, 0.999, 1, 1.5, 2, 2.5, 3, 31, 32, 33, 65, 1e-5, 1e-7, 1_700_000_000_123],
  ...POWERS.flatMap(around),
  // Only the low bits of these are small.
  ...[2 ** 32 + 2, 2 ** 32 + 65, 2 ** 40 + 3, 2 ** 63 + 2 ** 40, 2 ** 64 + 2 ** 40],
  ...[1e14, 1e15, 1e17, 1e19, 2.5e19, 1e21, 1e22, 1e23, 1e100, 1e300, Number.MAX_VALUE],
  // The limits of a float, and denormals.
  ...[2 ** 128 - 2 ** 104, 2 ** 128, 2 ** -149, 2 ** -150, 2 ** -1022, 1e-310, Number.MIN_VALUE],
];

/** Lua source. The last two are the NaNs of both signs. */
const NUMBERS = [
  ...[...new Set(MAGNITUDES), "math.huge"].flatMap((size) => [`${size}`, `negative(${size})`]),
  "0/0",
  "negative(0/0)",
];

const TEXTS = [
  ...["", " ", "-", ".", "1.", ".5", "+1", "--1", "1e", "1e+", "1E2", " 1\t", "1 2", "1\\0", "1f"],
  ...["-0", "007", "1e308", "1e309", "-1e309", "1e-323", "1e-324", "2.4703282292062328e-324"],
  ...["4294967295", "4294967296", "-4294967297", "9007199254740993", "9007199254740993.0000001"],
  ...["9223372036854775807", "9223372036854775808", "-9223372036854775809", "1e99999999999"],
  ...["18446744073709551615", "18446744073709551616", "9".repeat(400), `0.${"0".repeat(400)}1`],
  ...["0x", "0xg", "0x10", "-0x10", "0X1f", "0x.8", "0x1p4", "0x1p", "0x1p-1074", "0x1.8p-1074"],
  ...["0xffffffff", "0x100000000", "0x20000000000001", "0xffffffffffffffff", "0x1ffffffffffffffff"],
  ...["1x", "0x1x", "00x1", "ffffffffffffffff", "-ffffffffffffffff", "10000000000000000", "zz"],
  ...["inf", "-inf", "Infinity", "infinit", "nan", "+NaN", "nan()", "nan("],
].map((text) => `'${text}'`);

/** The eight bytes of an integer or a double, most significant first. */
const WORDS = [
  ...["0000000000000000", "0000000000000001", "000000007fffffff", "0000000080000000"],
  ...["00000000ffffffff", "0000000100000000", "0020000000000001", "0020000000000003"],
  ...["7fffffffffffffff", "8000000000000000", "8000000000000401", "ffffffffffffffff"],
  ...["ffffffff7fffffff", "7ff0000000000000", "fff0000000000000", "7ff8000000000000"],
  ...["fff8000000000000", "7ff0000000000001", "7f800000ff800000", "7fc00000ffc00000"],
  ...["ffc00001ff800001", "0123456789abcdef", "fedcba9876543210", "80ff7f0180ff7f01"],
].map((hex) => `'${[...Buffer.from(hex, "hex")].map((byte) => `\\${byte}`).join("")}'`);

/** Expressions of `x`, and the Lua source of each value that `x` takes. */
export interface Sweep {
  readonly inputs: readonly string[];
  readonly expressions: readonly string[];
}

function each(words: string, make: (word: string) => string | string[]): string[] {
  return words.split(" ").flatMap(make);
}

function formats(conversions: string, modifiers: string): string[] {
  return each(conversions, (conversion) => {
    const all = ["", " ", ...modifiers.split(" ")].map((modifier) => `%${modifier}${conversion}`);
    return `string.format('${all.join("|")}'${", x".repeat(all.length)})`;
  });
}

const INTEGER_OPTIONS = "b B h H l L T i I i1 i2 i3 i5 i7 i8 I1 I3 I4 I6 I8 i9 I9 i16 I16 i32";

export const SWEEPS: Readonly<Record<string, Sweep>> = {
  "string.format": {
    inputs: NUMBERS,
    expressions: [
      ...formats("d i u o x X", "+ # 5 -25 025 .0 #.0 .22 +030.22 #-30.22 #030"),
      ...formats("e E f g G", "+ # 5 -25 025 .0 #.0 .3 #.3 .17 +030.20 99.99"),
      ...formats("c", "3 -3 03 .0"),
      ...formats("s", "25 -25 025 .3"),
      ...each("%q %a %F %ld %100d %.100f", (format) => `string.format('${format}', x)`),
      "string.format('%d %x', tostring(x), tostring(x))",
    ],
  },
  "cmsgpack.pack": {
    inputs: NUMBERS,
    expressions: [
      "cmsgpack.pack(x)",
      "cmsgpack.pack(1, {x, {a = {x}}}, x)",
      "cmsgpack.pack({[x] = 1})",
      "cmsgpack.pack({1, 2, [x] = 3})",
      "cmsgpack.unpack(cmsgpack.pack(x, {x}, {[x] = x}))",
      "withoutOffset(pcall(cmsgpack.unpack_one, '\\1\\2\\3', x))",
      "cmsgpack.unpack_limit('\\1\\2\\3', x)",
      "withoutOffset(pcall(cmsgpack.unpack_limit, '\\1\\2\\3', 2, x))",
    ],
  },
  "cmsgpack.unpack": {
    inputs: WORDS,
    // Floats, unsigned and signed integers, and the lengths of strings, arrays and maps.
    expressions: each("202 203 204 205 206 207 208 209 210 211 219 221 223", (type) => [
      `cmsgpack.unpack_one('\\${type}' .. x)`,
      `cmsgpack.unpack_one('\\${type}' .. x:sub(5))`,
      `cmsgpack.pack(cmsgpack.unpack_limit('\\129\\${type}' .. x .. '\\1', 1))`,
    ]),
  },
  "struct.pack": {
    inputs: NUMBERS,
    expressions: [
      ...each(`${INTEGER_OPTIONS} i0 f d s c0 c2`, (o) => `struct.pack('<${o}>${o}', x, x)`),
      ...each(
        "! !2 !4 !16",
        (align) => `struct.pack('${align}bhbi3bdbi16', x, x, x, x, x, x, x, x)`,
      ),
      "struct.unpack('b', 'abc', x)",
      "struct.unpack('>', 'abc', x)",
      "struct.unpack('!4 i0 h', 'abcdefgh', x)",
      "struct.unpack('dc0', struct.pack('d', x) .. 'abc')",
      "struct.unpack('sc0', x .. '\\0abc')",
      ...each("c i !", (option) => `x - x == 0 and struct.size(('${option}%.0f bl'):format(x))`),
    ],
  },
  "struct.unpack": {
    inputs: WORDS,
    expressions: [
      ...each(`${INTEGER_OPTIONS} i0 f d`, (o) => `struct.unpack('<${o}>${o}', x:rep(8))`),
      ...each("f ff d", (o) => `struct.pack('>${o}', struct.unpack('>${o}', x))`),
      "struct.unpack('>lc0', x .. 'abc')",
      "struct.unpack('!bhbi3bdbi16', x:rep(8))",
    ],
  },
  bit: {
    inputs: NUMBERS,
    expressions: [
      ...each("tobit bnot bswap tohex", (name) => `bit.${name}(x), bit.${name}(tostring(x))`),
      ...each("band bor bxor lshift rshift arshift rol ror tohex", (name) => [
        `bit.${name}(x, 5), bit.${name}(0x87654321, x), bit.${name}(x, x)`,
      ]),
    ],
  },
  "operators and math": {
    inputs: NUMBERS,
    expressions: [
      "tostring(x), x .. '', table.concat({x}), tonumber(x), redis.sha1hex(x)",
      "x + 1, x - x, x * 3, x / 3, 1 / x, x % 3, x % -3, 3 % x, x % x, x % math.huge",
      ...each("2 -2 10 x", (other) => [`x ^ ${other}`, `math.pow(${other}, x)`]),
      ...each("abs ceil floor modf frexp sqrt deg rad", (name) => `math.${name}(x)`),
      ...each("exp log log10 sin cos tan asin acos atan sinh cosh tanh", (name) => [
        `plainNan(math.${name}(x))`,
      ]),
      "plainNan(math.atan2(x, 3)), plainNan(math.atan2(3, x))",
      ...each("fmod min max ldexp", (name) => [`math.${name}(x, 3)`, `math.${name}(3, x)`]),
      "math.randomseed(x), math.random(), math.random(1000)",
      ...["x", "x, 5", "-5, x", "x, x"].map((range) => `math.randomseed(1), math.random(${range})`),
    ],
  },
  "positions and counts": {
    inputs: NUMBERS,
    expressions: [
      ...each("sub byte", (name) => [`('abc'):${name}(x)`, `('abc'):${name}(2, x)`]),
      ...each("find match", (name) => [`('abc'):${name}('.', x)`, `('abc'):${name}('', x)`]),
      "('abc'):find('c', x, true)",
      "('abc'):gsub('.', 'x', x)",
      "('abc'):gsub('b', x)",
      "string.char(x)",
      "isCheap(x) and ('ab'):rep(x)",
      "tonumber('11', x)",
      "tonumber(x, 16)",
      "select(x, 'a', 'b', 'c')",
      "unpack({1, 2, 3}, x, x)",
      "isCheap(x) and select('#', unpack({1, 2, 3}, x))",
      "isCheap(x) and select('#', unpack({1, 2, 3}, 1, x))",
      "table.concat({1, 2, 3}, ',', x)",
      "table.concat({1, 2, 3}, ',', 1, x)",
      "table.remove({1, 2, 3}, x)",
      "isCheap(x) and inserted({1, 2, 3}, x)",
      "table.maxn({[x] = 1}), #{1, 2, [x] = 3}, next({1, 2, [x] = 3}, x)",
      "ipairs({})({1, 2, 3}, x)",
      "error('failed', x)",
      "redis.setresp(x)",
      "redis.set_repl(x)",
      "redis.log(x, 'a')",
    ],
  },
  cjson: {
    inputs: NUMBERS,
    expressions: [
      "cjson.encode({x, {a = x}})",
      "cjson.encode({[x] = 1})",
      "cjson.encode({1, 2, [x] = 3})",
      "plainNan(cjson.decode(string.format('%.17g', x)))",
      ...each("encode_number_precision encode_max_depth decode_max_depth", (setting) => [
        `cjson.new().${setting}(x)`,
      ]),
      "cjson.new().encode_sparse_array(true, x, x)",
      "json('encode_number_precision', 3).encode(x)",
      "json('encode_invalid_numbers', true).encode(x)",
      "json('encode_invalid_numbers', 'null').encode(x)",
      "json('encode_sparse_array', true).encode({[x] = 1})",
    ],
  },
  "numbers in text": {
    inputs: TEXTS,
    expressions: [
      "tonumber(x)",
      ...each("2 8 10 16 36", (base) => `tonumber(x, ${base})`),
      "x + 0",
      "loadstring('return ' .. x, 'text')()",
      "cjson.decode(x)",
      "json('decode_invalid_numbers', false).decode(x)",
      "string.format('%d %x', x, x)",
      "struct.pack('ld', x, x)",
      "bit.tobit(x)",
      "('abc'):sub(x)",
    ],
  },
  // For these, Redis misses the fewest or the nearest digits.
  "the digits of an argument": {
    inputs: ["0.4129251970066041", "0.540587845559586", "67098.4928", "1700223938.317047", "1e126"],
    expressions: ["redis.call('ECHO', x), redis.call('ECHO', -x)"],
  },
  "the digits of arguments of any size": {
    inputs: times(210, (at) => `2^${10 * at - 1074}`),
    expressions: times(20, (at) => `redis.call('ECHO', x * ${1 + at / 7})`),
  },
  commands: {
    inputs: NUMBERS,
    expressions: [
      "redis.call('ECHO', x)",
      "redis.call('SET', 'n', 0), redis.pcall('INCRBY', 'n', x)",
      "redis.setresp(3), redis.call('ZADD', 'z', x + 0, 'a'), redis.call('ZSCORE', 'z', 'a')",
    ],
  },
};

/** Statements whose reply is compared. */
export const REPLIES: Sweep = {
  inputs: NUMBERS,
  expressions: [
    "return x",
    "return {x, {double = x}, {map = {[1] = x}}}",
    "return {set = {[x] = true}}",
    "error(x)",
    "error({err = x})",
  ],
};

/** Lua's compiler would turn the constant -0 into 0. */
const NEGATIVE = "local function negative(x) return -x end";

/**
 * `show` keeps every bit of a number, except a NaN's payload. `isCheap` is false for a count that
 * would keep Redis busy. allowances.md explains `plainNan` and `withoutOffset`.
 */
const HELPERS = `${NEGATIVE}
local function show(...)
  local texts = {}
  for i = 1, select('#', ...) do
    local value = select(i, ...)
    if type(value) == 'number' then value = string.format('%.17g', value) end
    if type(value) == 'table' then
      local fields = {}
      for key, field in pairs(value) do fields[#fields + 1] = show(key, field) end
      value = '{' .. table.concat(fields, ', ') .. '}'
    end
    texts[i] = tostring(value)
  end
  return table.concat(texts, ' ')
end
local function isCheap(x) return not (math.abs(x) < 2^63) or (x + 300) % 2^32 < 600 end
local function plainNan(x) return x == x and x or 'nan' end
local function withoutOffset(ok, first, ...)
  return ok and first or first:gsub('(offset[ of]*)[-%d]+', '%1'), ...
end
local function inserted(list, at) table.insert(list, at, 'new') return list end
local function json(setting, value) local own = cjson.new() own[setting](value) return own end`;

/** The body of a script or function that returns the result or error for each input. */
export function sweeping(expression: string, inputs: readonly string[]): string {
  return `${HELPERS}
local results = {}
for i, x in ipairs({${inputs.join(", ")}}) do
  results[i] = show(pcall(function() return show(${expression}) end))
end
return results`;
}

export function replying(statement: string, input: string): string {
  return `${NEGATIVE} local x = ${input} ${statement}`;
}
