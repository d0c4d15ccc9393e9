/** From Redis's arguments and files to a node's settings. Redis 7.4 gives the same results. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { useTerms } from "#base/text/terms.ts";
import { toDataBytes } from "#core/replication/resources/memory-units.ts";
import { type Environment, SettingError } from "#server/config/setting.ts";
import { ALIASES, HARMLESS, HONORED, UNSAFE } from "#server/redis-server/config/directives.ts";
import { WARNED } from "#server/redis-server/config/ignored.ts";
import { limitsOf, valueLimitOf } from "#server/redis-server/config/limits.ts";
import { readConfig } from "#server/redis-server/config/read.ts";
import { parseArguments, splitWords } from "#server/redis-server/config/syntax.ts";
import { termsOf } from "#server/redis-server/config/terms.ts";
import { translate } from "#server/redis-server/config/translate.ts";
import { loginsOf } from "#server/security/users.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const dir = temporaryDirectories()();
const MIB = 1024 ** 2;

/** In a string, spaces separate the arguments. */
type Args = string | readonly string[];

function run(args: Args, env: Environment = {}, input = "") {
  const parsed = parseArguments(typeof args === "string" ? (args.match(/\S+/g) ?? []) : args);
  const config = readConfig(parsed, Buffer.from(input), dir);
  using _terms = useTerms(termsOf(config.values, env));
  return translate(config, env);
}

function refusal(args: Args, env: Environment = {}, input = ""): string {
  try {
    run(args, env, input);
  } catch (error) {
    if (error instanceof SettingError) return error.message;
    throw error;
  }
  return "accepted";
}

const shown = (args: Args, input = "") => run(args, {}, input).settings.redisParameters;
const logins = (args: Args, input = "") =>
  loginsOf(run(args, {}, input).settings.security.users ?? []);

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(dir, name), content);
  return name;
}

test("values may have 64 MiB if the memory allows that, whatever maxmemory is", () => {
  const limitOf = (args: string, env = {}) => run(args, env).settings.maxValueBytes;
  expect(limitOf("", { KVNODE_MAX_MEMORY: "4GiB" })).toBe(64 * MIB);
  expect(limitOf("", { KVNODE_MAX_MEMORY: "256MiB" })).toBe(8 * MIB);
  expect(limitOf("--maxmemory 16mb")).toBe(limitOf(""));
  const container = { bytes: 3072 * MIB, source: "the cgroup limit" } as const;
  expect(valueLimitOf({}, container)).toEqual({ MAX_VALUE_BYTES: String(64 * MIB) });
});

test("replica-priority 0 gives a member priority 0, and says that it can still lead", () => {
  const member = { KVNODE_MEMBERS: "127.0.0.1:5000,127.0.0.1:5001", KVNODE_FAILOVER_TIMEOUT: "2s" };
  for (const name of ["replica-priority", "slave-priority"]) {
    const { settings, ignored } = run(`--bind 127.0.0.1 --${name} 0`, member);
    expect(settings.leaderPriority).toBe(0);
    expect(ignored).toEqual([expect.stringContaining("can still lead")]);
  }
  expect(run("--bind 127.0.0.1 --replica-priority 10", member).settings.leaderPriority).toBe(1);
});

test("maxmemory lowers the limits of requests only on a member", () => {
  const limitsWith = (args: string, env = {}) => {
    const { maxMemoryBytes, pendingBytes } = run(args, env).settings;
    return { maxMemoryBytes, pendingBytes };
  };
  expect(limitsWith("--maxmemory 100mb")).toEqual(limitsWith(""));
  const lowered = { maxMemoryBytes: 252 * MIB, pendingBytes: 15.75 * MIB };
  expect(limitsWith("--maxmemory 100mb --bind 127.0.0.1", { KVNODE_ROLE: "follower" })).toEqual(
    lowered,
  );
  expect(limitsWith("--maxmemory 100mb", { KVNODE_MAX_MEMORY: "128MiB" })).toEqual(lowered);
});

test("KVNODE_REQUIREPASS is the password unless a directive sets one", () => {
  const env = { KVNODE_REQUIREPASS: "variable", REQUIREPASS: "unprefixed" };
  function outcomeOf(args: string) {
    const { settings, ignored } = run(args, env);
    const { find } = loginsOf(settings.security.users ?? []);
    const accepted = ["variable", "unprefixed", "directive"].filter((each) => find(each));
    return [...accepted, ...ignored.map((note) => note.split(",")[0])];
  }
  expect(outcomeOf("")).toEqual(["variable"]);
  for (const args of ["--requirepass directive", "--user default on >directive ~* &* +@all"]) {
    expect(outcomeOf(args)).toEqual(["directive", "KVNODE_REQUIREPASS has no effect"]);
  }
});

describe("the syntax", () => {
  test.each([
    [`  a\t"b c"  'd e' ""`, ["a", "b c", "d e", ""]],
    [String.raw`"\x41\xff\n\"\\\q\xZ" 'a\'b\n'`, ['A\xff\n"\\qxZ', "a'b\\n"]],
    [`>"a b" a#b a\\b \xc3\xa0`, [">a b", "a#b", "a\\b", "\xc3\xa0"]],
  ])("splits %s", (line, words) => expect(splitWords(line, "")).toEqual(words));

  test.each([
    ["", "3600 1 300 100 60 10000"],
    ["--save 60 1 --SAVE 30 2", "60 1 30 2"],
    [["--save", "60 1"], "60 1"],
    [["--save 60 1"], "60 1"],
    ["--save", ""],
    ["--save --port 1", ""],
    ['--save ""', ""],
    [["--save", "60", "1", "--save", ""], ""],
    [["--save", "", "--save", "5", "5"], "5 5"],
  ])("%p saves at %p", (args, save) => {
    expect(shown(args).save).toBe(save);
    expect(run(args).settings.dataDirectory).toBe(save ? join(dir, "kvnode-data") : undefined);
  });

  test.each([
    [["--requirepass plum"], "plum"],
    [["--requirepass", "two plums"], "two plums"],
    [['--requirepass "two plums"'], "two plums"],
    [["--requirepass", "--plum"], "--plum"],
    [["--requirepass", "-"], "-"],
    [["--requirepass", `p"l'u\\m#`], `p"l'u\\m#`],
    [["--requirepass", "old", "--requirepass", "é"], "\xc3\xa9"],
  ])("%p sets the password", (args, password) => {
    expect(logins(args).find(password, "default")?.role).toBe("admin");
    expect(logins(args).find("old", "default")).toBeUndefined();
    expect(logins(args).find(password, "other")).toBeUndefined();
  });

  test.each([[["--requirepass", "a", "--requirepass", ""]], [['--requirepass ""']]])(
    "%p sets none",
    (args) =>
      expect(run(args).settings).toMatchObject({
        security: { users: undefined },
        protectedMode: "redis",
      }),
  );

  test("options follow standard input, which follows the file", () => {
    const name = file("saved.conf", "\ufeff# a\r\n\r\n  PORT 1\r\ndbfilename a\r\ntls-port 0\r\n");
    const parameters = shown(`${name} --appendfilename c -`, "dbfilename b\nappendfilename b");
    expect(parameters).toMatchObject({ port: "1", dbfilename: "b", appendfilename: "c" });
  });

  test("include takes patterns, relative to the dir so far, and a file more than once", () => {
    mkdirSync(join(dir, "d"));
    file("d/2.conf", "port 2");
    file("d/1.conf", "port 1\nsave 1 1");
    const parameters = shown("--include d/1.conf --dir d --include *.conf --include no/*");
    expect(parameters).toMatchObject({ port: "2", save: "1 1 1 1", dir: join(dir, "d") });
    expect(shown(["--include", join(dir, "d/[1].conf")]).port).toBe("1");
  });

  test("an include that loops is refused, also through a link", () => {
    symlinkSync(file("loop.conf", "hz 1\ninclude link.conf"), join(dir, "link.conf"));
    expect(refusal("loop.conf")).toMatch(/^include in line 2 of .* includes itself/);
  });
});

test.each([
  ["", "default"],
  ["--shutdown-on-sigterm SAVE", "save"],
  [["--shutdown-on-sigterm", "force now default nosave"], "nosave now force"],
  ["--shutdown-on-sigterm save --shutdown-on-sigterm safe failover", "default"],
])("%p stops with the flags %p", (args, flags) => {
  const expected = { "shutdown-on-sigterm": flags, "shutdown-on-sigint": "default" };
  expect(shown(args)).toMatchObject(expected);
});

test("no directive is in two lists", () => {
  const names = [...Object.keys(HONORED), ...Object.keys(UNSAFE), ...ALIASES.keys(), ...HARMLESS];
  expect(names).toHaveLength(new Set(names).size);
  // Too many databases are refused, and too few get a warning.
  expect(names.filter((name) => name in WARNED)).toEqual(["databases"]);
});

test("one line names what is ignored, and the last value decides what is unsafe", () => {
  const { ignored } = run(
    "--hz 5 --cluster-enabled yes --cluster-enabled no --slaveof NO ONE --databases 16 --hz 6 " +
      "--min-slaves-to-write 0 --masterauth --plum",
  );
  const names = "hz, cluster-enabled, replicaof, databases, min-replicas-to-write, masterauth";
  expect(ignored).toEqual([`These directives have no effect: ${names}.`]);
});

const TLS = "--tls-port 1 --tls-cert-file a --tls-key-file b --tls-ca-cert-file c";

test.each([
  ["--stop-writes-on-bgsave-error no", /^stop-writes-on-bgsave-error has no effect, so/],
  ["--syslog-enabled yes --syslog-enabled NO", /^These directives/],
  ["--databases 4", /all 16 databases/],
  ["--client-output-buffer-limit normal 0 1mb 5", /normal clients/],
  ["--client-output-buffer-limit pubsub 0 0 0", /all subscribers share/],
  [`${TLS} --tls-ciphersuites TLS_AES_256_GCM_SHA384`, /also use TLS_AES_128_GCM_SHA256 and/],
  [`${TLS} --tls-protocols TLSv1.1 TLSv1.2`, /can't enable TLS 1.0 or 1.1/],
  [`${TLS} --tls-ciphers DEFAULT@SECLEVEL=2`, /^@SECLEVEL/],
  [`${TLS} --tls-ciphers DHE-RSA-AES256-GCM-SHA384`, /no client can use TLS 1.2/],
  [`${TLS} --tls-ciphers TLS_AES_256_GCM_SHA384`, /no client can use TLS 1.2/],
])("%s gets one warning", (args, warning) => {
  expect(run(args).ignored).toEqual([expect.stringMatching(warning)]);
});

test("the limits of clients become settings, and each class keeps its own", () => {
  const limit = "--client-output-buffer-limit";
  const { settings } = run(
    `--timeout 5 --tcp-keepalive 7 ${limit} PUBSUB 1mb 0 0 ${limit} normal 0 0 0`,
  );
  expect(settings).toMatchObject({
    redisIdleSeconds: 5,
    redisKeepAliveSeconds: 7,
    subscriberBytesMax: MIB,
  });
});

test("optional certificates leave a node open, unless a variable requires them", () => {
  const args = `${TLS} --port 0 --protected-mode no --tls-auth-clients optional`;
  expect(run(args).settings.security.isOpen).toBe(true);
  expect(run(args, { KVNODE_TLS_CLIENT_CA: "d" }).settings.security.isOpen).toBe(false);
});

test.each<[Args, string, string?]>([
  [["--hz", "10 --requirepass plum"], "one word"],
  [["--oom-score-adj-values", "0 1 2 --requirepass plum"], "three numbers"],
  [["--latency-tracking-info-percentiles 50 --requirepass plum"], "percentiles"],
  [["--client-output-buffer-limit normal 0 0 0 --requirepass plum"], "a class"],
  [["--tls-protocols", "TLSv1.2 --requirepass plum"], "or both"],
  [["--databases 16 --requirepass plum", "--databases 16"], "not supported"],
  ["--timeout -1", "whole number"],
  ["--import-mode yes", "kvnode import"],
  ["--locale-collate de_DE.UTF-8", "by their bytes"],
  [`${TLS} --tls-ciphers DHE --tls-protocols TLSv1.2`, "add ECDHE+AESGCM"],
  ["--tls-port 1 --tls-cert-file a --tls-key-file b --tls-ca-cert-dir .", "openssl rehash"],
  ["--replicaof db 6379", "kvnode import --follow"],
  ["--sentinel", "KVNODE_MEMBERS"],
  ["--cluster-enabled yes", "KVNODE_REDIS_DISCOVERY=cluster"],
  ["--loadmodule a.so plum", "not supported"],
  ["--min-replicas-to-write 1", "quorum"],
  ["--databases 17", "0 to 15"],
  ["--tls-key-file-pass plum", "passphrase"],
  ["--rename-command CONFIG plum", 'disable it with ""'],
  ["--maxmemori 1", "The directive maxmemori in argument 1 is unknown"],
  ["--constructor 1", "is unknown"],
  ["--requirepass=plum", "with a space"],
  ["--requirepass a --plum", "The directive in argument 3 is unknown"],
  ["--requirepass two plums", "quote a value"],
  [["--requirepass two plums"], "quote a value"],
  ["--requirepass", "give it a value"],
  ["--requirepass --appendonly yes", "took the next option"],
  ["--appendfsync --requirepass plum", "took the next option"],
  [["--hz", "--requirepass plum"], "give it a value"],
  ["--shutdown-on-sigint --requirepass plum", "default, save, nosave"],
  ["--shutdown-on-sigint", "default, save, nosave"],
  ["--shutdown-on-sigterm save nosave", "remove one"],
  [["--requirepass", "plum\ufffd"], "not UTF-8"],
  [["a.conf --requirepass plum"], "ENOENT"],
  [["--dir", "/data --requirepass plum"], "no directory"],
  ["-a plum", "Argument 1 is not an option"],
  ["-", "line 2 of standard input are unbalanced", 'hz 1\nrequirepass "plum'],
  ["-", "unbalanced", 'requirepass "a"plum'],
  ["-", "a line of its own", "requirepass plum # secret"],
  ["-", "UTF-8", "p\0o\0r\0t\0"],
  [".", "check the mount"],
  ["--include none.conf", "ENOENT"],
  ["--save 60", "pairs"],
  ["--maxmemory 1.5gb", "whole number"],
  ["--maxmemory-policy lru", "allkeys-lru"],
  ["--port 65536", "0 to 65535"],
  ["--port 0", "No client could connect"],
  ["--dbfilename a/b", "without a directory"],
  [["--unixsocket", "r.sock  # shop"], "the comment"],
  [["--logfile", "r.log # shop"], "the comment"],
  ["--tls-port 1", "needs tls-cert-file"],
  ["--tls-port 1 --tls-cert-file a --tls-key-file b", "or set tls-auth-clients to no"],
  ["--user a on >plum ~* &* +@all -flushal", '"-flushal" names no command'],
  ["--user a on >plum ~* &* +@all -@danger", "names no command"],
  ["--user a on >plum ~* &* +@all -select|1", "names no command"],
  ["--user a on >plum +config|sett", "names no command"],
  ["--user a on >plum +config|get|save", "names no command"],
  ["--user a on >plum +get|", "names no command"],
  ["--user a on >plum +get (~a* +set)", "without selectors"],
  ["--user a on >plum ~a* ~b* +@all", "single prefix"],
  ["--user a on >plum ~a?* +@all", "single prefix"],
  ["--user a on >plum %R~* +@all", "too fine"],
  ["--user a on plum ~* +@all", "unknown"],
  ["--user a on >plum ~* &news +@read", "add &*"],
  ["--user a off --user a off", "twice"],
])("%p is refused without its secret: %s", (args, advice, input = "") => {
  expect(refusal(args, {}, input)).toContain(advice);
  expect(refusal(args, {}, input)).not.toContain("plum");
});

test("users keep their names and passwords, and get a role and a prefix", () => {
  const acl = [
    "user default off",
    "user root on >a >b <a allkeys allcommands",
    "user app on >b ~app:* &app:* -@all +@read +@write +@connection",
    `user watcher on #${Bun.SHA256.hash("c", "hex")} ~* &* +@read +ping`,
    "user guest on nopass ~* &* +@all -@admin",
    "user former off >d +psync",
  ];
  const { find, anonymous } = logins(["--aclfile", file("users.acl", acl.join("\n"))]);
  const asked = ["b root", "b app", "c watcher", "x guest", "a root", "b default", "d former"];
  const found = asked.map((pair) => find(...(pair.split(" ") as [string, string])));
  const roles = found.map((token) => token && token.role + token.prefix);
  expect(roles).toEqual(["admin", "writeapp:", "read", "write", undefined, undefined, undefined]);
  expect([anonymous, find("x"), find("c")?.name]).toEqual([undefined, undefined, "watcher"]);
});

test.each([
  ["user a on >it's", "it's"],
  ['user a on >"plum"', '"plum"'],
  ['user a on >p"\\x41\\n#', 'p"\\x41\\n#'],
  ["# it's a comment\r\n\t user a  on\t >p\tq", "p\tq"],
  ["user a on >plum\r", "plum"],
  ["user a on >à", "\xc3\xa0"],
  // Redis refuses these, which have the syntax of redis.conf.
  ['user a on ">two plums"', "two plums"],
  ["user\ta\ton\t>plum", "plum"],
])("%j in an aclfile sets the password %j", (start, password) => {
  const { find } = logins(["--aclfile", file("words.acl", `${start} ~* +@all\r\n`)]);
  expect(find(password, "a")?.role).toBe("admin");
});

test("quotes around its name in an aclfile do not leave the default user open", () => {
  const acl = file("locked.acl", 'user "default" off');
  expect(logins(["--aclfile", acl]).anonymous).toBeUndefined();
});

describe("the environment", () => {
  test("counts only with the prefix, and without what others put there", () => {
    const { settings, ignored } = run("", {
      ...{ PORT: "80", REDIS_PORT: "1", HOST: "app", REDIS_PASSWORD: "a", DATA_DIR: "/a" },
      ...{ KVNODE_PORT: "tcp://10.0.0.1:5000", KVNODE_SERVICE_HOST: "10.0.0.1" },
      ...{ KVNODE_URL: "a", KVNODE_TOKEN_FILE: "a", KVNODE_MEMBERS: "", KVNODE_ID: "db" },
    });
    expect(ignored).toEqual([]);
    expect(settings).toMatchObject({ redisPort: 6379, nodeId: "db", opensHttp: false });
  });

  test("only changes the defaults of directives", () => {
    const env = { KVNODE_PROTECTED_MODE: "no", KVNODE_REDIS_PORT: "1", KVNODE_MEMBER: "a:1" };
    expect(run("", env).settings).toMatchObject({ security: { isOpen: true }, redisPort: 1 });
    const { settings, ignored } = run("--protected-mode yes --port 2", env);
    expect(settings).toMatchObject({ redisPort: 2, protectedMode: "redis" });
    expect(ignored).toEqual([
      "KVNODE_REDIS_PORT has no effect, because port is set: remove one of them.",
      "KVNODE_MEMBER is not a setting: did you mean KVNODE_MEMBERS?",
    ]);
  });

  const GROUP = { KVNODE_MEMBERS: "a:1,b:1", KVNODE_ADDRESS: "a:1", KVNODE_FAILOVER_TIMEOUT: "2" };

  test.each([
    ["--requirepass a", GROUP, "with a password"],
    ["--requirepass a", { ...GROUP, KVNODE_PEER_SECRET: "new," }, "the same KVNODE_PEER_SECRET"],
    ["", GROUP, "in protected mode"],
    ["--protected-mode no", GROUP, "accepted"],
    ["--protected-mode no --user default on nopass ~* +@all", GROUP, "accepted"],
    ["--protected-mode no --user default on nopass +@all", GROUP, "with a password"],
    ["--requirepass a", { KVNODE_TOKENS_FILE: "a" }, "KVNODE_TOKENS_FILE is set beside"],
    ["", { KVNODE_DATA_DIR: "a" }, "use dir"],
    ["--protected-mode no", { ...GROUP, KVNODE_DATA_DIR: "none" }, 'use save ""'],
    ["", { KVNODE_CLUSTER: "app:HOST:PORT" }, 'KVNODE_CLUSTER="app:HOST:PORT" is not allowed'],
    ["--maxclients 9", { KVNODE_MAX_CONNECTIONS: "x" }, 'KVNODE_MAX_CONNECTIONS="x" is not'],
    ["--port 7", { KVNODE_PORT: "7" }, "port and KVNODE_PORT are the same"],
    ["", { KVNODE_TLS_CERT: "a" }, "KVNODE_TLS_KEY is missing"],
    ["", { KVNODE_CONTROLLER: "a:1" }, "can't run a worker"],
    ["", { KVNODE_PORT: "x" }, 'KVNODE_PORT="x" is not allowed'],
    ["", { KVNODE_PROTECTED_MODE: "off" }, "yes or no"],
  ])("%p with %p: %s", (args, env, advice) => expect(refusal(args, env)).toContain(advice));
});

test("maxmemory is the room for data, unless the container is too small", () => {
  const roomIn = (bytes: number, notes: string[] = []) => {
    const available = { bytes, source: "the cgroup limit" } as const;
    return toDataBytes(limitsOf({ maxmemory: 200 * MIB }, available, notes).MAX_MEMORY ?? 0);
  };
  const notes: string[] = [];
  expect(roomIn(256 * MIB, notes)).toBeLessThan(50 * MIB);
  expect(notes).toEqual([expect.stringMatching(/cgroup limit is 256MiB: provide 549MiB/)]);
  expect(roomIn(549 * MIB)).toBe(200 * MIB);
  roomIn(128 * MIB, notes);
  expect(notes[1]).toMatch(/may be killed.* 128MiB: provide at least 256MiB/);
});
