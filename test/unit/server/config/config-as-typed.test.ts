/**
 * Settings as users type and paste them. Each is either read as intended, or refused with an
 * explanation.
 */
import { afterAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readSettings } from "#server/config/read-settings.ts";
import type { SettingName } from "#server/config/table.ts";
import { SETTINGS, settingNames } from "#server/config/table.ts";
import { refusalOf, type Texts } from "./refusal.ts";

const FIVE = "f1:1,f2:1,f3:1,f4:1,f5:1";

/** How the startup log line shows a setting. */
function understood(name: SettingName, text: string, env: Record<string, string> = {}): string {
  const { described } = readSettings({ env: { FOLLOWERS: FIVE, ...env, [name]: text } });
  return described[name] ?? "";
}

function refusalFor(name: SettingName, text: string, env: Texts = {}): string {
  return refusalOf({ FOLLOWERS: FIVE, ...env, [name]: text });
}

describe("a setting is read as intended", () => {
  test.each<[SettingName, string, string]>([
    ["WRITE_QUORUM", '"3"', "3"],
    ["WRITE_QUORUM", "'3'", "3"],
    ["WRITE_QUORUM", "“3”", "3"],
    ["WRITE_QUORUM", "'\"3\"'", "3"],
    ["WRITE_QUORUM", "3 # of five", "3"],
    ["WRITE_QUORUM", '"3" # of five', "3"],
    ["WRITE_QUORUM", "\u00a03\u200b\r", "3"],
    ["PORT", "05000", "5000"],
    ["ROLE", "'Leader'", "leader"],
    ["REPLICATION_TIMEOUT", '"2 sec"', "2s"],
    ["REPLICATION_TIMEOUT", "1m30s", "90s"],
    ["REPLICATION_TIMEOUT", "1m0s", "60s"],
    ["MAX_DELAY", "0.5\u00a0ms", "0.5ms"],
    ["MAX_DELAY", "100 \u03bcs", "0.1ms"],
    ["MAX_VALUE_BYTES", "'1 MiB'", "1MiB"],
    ["MAX_VALUE_BYTES", "1Mi", "1MiB"],
    ["ADDRESS", '"leader:05000"', "http://leader:5000"],
    ["ADDRESS", "[2001:DB8::1]:5000", "http://[2001:db8::1]:5000"],
    ["HOST", "'::1'", "::1"],
  ])("%s=%p as %p", (name, text, meant) => {
    expect(understood(name, text)).toBe(meant);
  });

  test.each([
    "[::1]:5001,[::1]:5002",
    "[::1]:5001,[::1]:5002,",
    "http://[::1]:5001, http://[::1]:5002/",
    "[::1]:5001;[::1]:5002",
    "[::1]:5001 [::1]:5002",
    "[::1]:5001\n[::1]:5002\n",
    "[::1]:5001 # the first\n[::1]:5002 # the second",
    "- [::1]:5001\n- [::1]:5002",
    '"[::1]:5001","[::1]:5002"',
    '["[::1]:5001","http://[::1]:5002/"]',
    "['[::1]:5001', '[::1]:5002']",
    '\'["[::1]:5001","[::1]:5002"]\'',
  ])("FOLLOWERS=%p as two followers", (text) => {
    expect(understood("FOLLOWERS", text)).toBe("http://[::1]:5001,http://[::1]:5002");
  });

  test("two spellings of the same value agree", () => {
    const env = { REPL_TIMEOUT: "2", REQUEST_TIMEOUT: '"2s"' };
    expect(readSettings({ env }).described.REPLICATION_TIMEOUT).toBe("2s");
  });
});

describe("a refused setting explains the problem", () => {
  test.each<[SettingName, string, string]>([
    ["WRITE_QUORUM", '"3', "it contains a stray quote"],
    ["WRITE_QUORUM", "\uff13", "the character U+FF13 is not an ASCII 3"],
    ["WRITE_QUORUM", "\u20133", "the character U+2013"],
    ["WRITE_QUORUM", "\u200b", 'WRITE_QUORUM="\\u200b" is not allowed: it is empty'],
    ["PORT", "5000/tcp", "write just 5000"],
    ["PORT", "tcp://10.0.0.1:5000", "write just 5000"],
    ["PORT", "5001:5000", "write just 5000"],
    ["HOST", "0.0.0.0:5000", "set the port separately"],
    ["HOST", "*", "use 0.0.0.0 for all interfaces"],
    ["HOST", "fe80::1%eth0", "zone IDs"],
    ["MAX_DELAY", "0,1ms", "use a decimal point"],
    ["MAX_VALUE_BYTES", "1m", "write MiB (base 1024) or MB (base 1000)"],
    ["ADDRESS", "::1", "in brackets"],
    ["ADDRESS", "::1:5000", "in brackets"],
    ["ADDRESS", "[fe80::1%eth0]:5000", "zone IDs"],
    ["ADDRESS", "http://a:5000/kv", 'remove "/kv"'],
    ["ADDRESS", "https://a:5000", "set TLS_CERT and TLS_KEY to use https"],
    ["ADDRESS", "http://u:p@a:5000", "an address can't contain a user name or password"],
    ["ADDRESS", "5000", "write 127.0.0.1:5000"],
    ["ADDRESS", "http:/a:5000", "put http:// before the host"],
    ["ADDRESS", "010.0.0.1:5000", "remove the leading zeros"],
    ["ADDRESS", "=a:5000", '"=a" is not a valid host'],
    ["FOLLOWERS", "5001:5000", '"5001" is not a valid host'],
    ["FOLLOWERS", "f\\1:5000", '"f\\\\1" is not a valid host'],
    ["FOLLOWERS", '"f1:5000,f2:5000', "it contains a stray quote"],
    ["NODE_ID", "caf\ufffd", "it is not valid UTF-8"],
  ])("%s=%p: %s", (name, text, sentence) => {
    const refusal = refusalFor(name, text);
    expect(refusal).toContain(sentence);
    expect(refusal).toEndWith(".");
  });
});

describe("DATA_DIR as users type it", () => {
  const place = mkdtempSync(join(tmpdir(), "kvnode-typed-"));
  afterAll(() => rmSync(place, { recursive: true, force: true }));
  const env = { HOME: "/home/ada" };

  test.each([
    ['"/data"', "/data"],
    ["'/data'", "/data"],
    ['"/data" # the fast disk', "/data"],
    [" /data\r", "/data"],
    ["~", "/home/ada"],
    ["~/kv", "/home/ada/kv"],
    ["$HOME/kv", "/home/ada/kv"],
    ['"$\u007bHOME}/kv"', "/home/ada/kv"],
    ["/data/Ada's disk", "/data/Ada's disk"],
  ])("%p is %p", (text, directory) => {
    expect(understood("DATA_DIR", text, env)).toBe(directory);
  });

  test.each([
    ["/data # the fast disk", "the comment would become part of the path"],
    ["/data ; the fast disk", "the comment would become part of the path"],
    ["/data // the fast disk", "the comment would become part of the path"],
    ["$NOWHERE/kv", "a variable that can't be expanded"],
    ["$(pwd)/kv", "a variable that can't be expanded"],
    ["~ada/kv", "write the full path"],
    ['""', "it is empty"],
    ['"/data', "it contains a stray quote"],
    ["'/data", "it contains a stray quote"],
    ["</data>", "a stray character"],
    ["/my\\ disk", "the backslash would become part of the name"],
    ["C:\\data", "it is a Windows path"],
    ["file:///data", "a path, not a URL"],
    ["./data:/data", "a path, not a URL"],
    ["memory", "write none to run in memory"],
    ["null", "write none to run in memory"],
    ["none: in memory", "write none to run in memory"],
    ["/caf\ufffd", "it is not valid UTF-8"],
  ])("%p is refused: %s", (text, sentence) => {
    expect(refusalFor("DATA_DIR", text, env)).toContain(sentence);
  });

  test("is taken literally if that exact directory exists, because it may hold data", () => {
    for (const name of ["disk #1", "$RECYCLE", "a\\b"]) {
      const directory = join(place, name);
      mkdirSync(directory);
      expect(understood("DATA_DIR", directory, env)).toBe(directory);
      expect(understood("DATA_DIR", join(directory, "new"), env)).toBe(join(directory, "new"));
    }
  });
});

describe("a variable that is not a setting", () => {
  const ignored = (env: Record<string, string>) => readSettings({ env }).ignored;

  test.each([
    ["WRITE_QOURUM", "WRITE_QUORUM"],
    ["write_quorum", "WRITE_QUORUM"],
    ["KVNODE_WRITE_QUORUM", "WRITE_QUORUM"],
    ["FOLLOWER", "FOLLOWERS"],
    ["DATADIR", "DATA_DIR"],
  ])("%s is reported as a possible typo for %s", (variable, meant) => {
    expect(ignored({ [variable]: "x" })).toEqual([
      `${variable} is not a setting: did you mean ${meant}?`,
    ]);
  });

  test.each([
    ["REDIS_PASSWORD", "hunter2", "REDIS_PASSWORD does not protect this node: set TOKENS_FILE"],
    ["REQUIREPASS_FILE", "/run/secrets/password", "REQUIREPASS_FILE does not protect this node"],
    ["REDIS_ARGS", "--requirepass hunter2", "REDIS_ARGS does not protect this node"],
    ["VALKEY_EXTRA_FLAGS", "--save 60 1", "has no effect: kvnode redis-server takes"],
    ["PORT", "6379", "set REDIS_PORT to 6379"],
  ])("%s=%s, meant for Redis, gets one warning", (variable, text, advice) => {
    expect(ignored({ [variable]: text })).toEqual([expect.stringContaining(advice)]);
    expect(ignored({ [variable]: text }).join()).not.toContain("hunter2");
  });

  test("is ignored if it means something else, or if the correct one is also set", () => {
    const shell = {
      HOME: "/",
      HOSTNAME: "a",
      PATH: "/bin",
      USER: "a",
      LOGNAME: "a",
      NODE_ENV: "x",
    };
    expect(ignored({ ...shell, KVNODE_PORT: "tcp://10.0.0.1:5000" })).toEqual([]);
    expect(ignored({ port: "1", PORT: "2" })).toEqual([]);
    expect(ignored({ REDIS_QUEUE_NAME: "a", REDIS_PASSWORD: "" })).toEqual([]);
  });
});

test.each(["DATA_DIR", "REDIS_SOCKET", "TOKENS_FILE"])("a comment is no part of %s", (name) => {
  for (const comment of ["  # for the shop", " #shop", " ; shop", " // shop"]) {
    expect(() => readSettings({ env: { [name]: `/new/a${comment}` } })).toThrow("the comment");
  }
  const { described } = readSettings({ env: { [name]: '"/new/a" # for the shop' } });
  expect(described).toMatchObject({ [name]: "/new/a" });
});

describe("an ADDRESS that other nodes can't use", () => {
  const misleading = (env: Record<string, string>) => readSettings({ env }).misleading;

  test("is reported if the other nodes are on other machines", () => {
    expect(misleading({ FOLLOWERS: "follower1:5000", NODE_ID: "kv1" })).toBe(
      "ADDRESS is http://127.0.0.1:5000, which http://follower1:5000 can't use to reach " +
        "this node: " +
        "set it to a URL that other machines can reach, such as http://kv1:5000.",
    );
    expect(misleading({ CONTROLLER: "controller:8000" })).toContain("http://worker:5000");
    const controller = { ROLE: "controller", WORKERS: "worker1:8001" };
    expect(misleading({ ...controller, ADDRESS: "0.0.0.0:8000" })).toContain("http://0.0.0.0:8000");
  });

  test("is not reported if all nodes are on this machine, or if it is set explicitly", () => {
    expect(misleading({ FOLLOWERS: "localhost:5001,127.0.0.1:5002,[::1]:5003" })).toBeUndefined();
    expect(misleading({ FOLLOWERS: "f1:5000", ADDRESS: "leader:5000" })).toBeUndefined();
    expect(misleading({ ROLE: "follower" })).toBeUndefined();
  });
});

describe.each(["none", '"None"', "null", "none: in memory"])("%s as a path", (word) => {
  const paths = settingNames().filter((name) => SETTINGS[name].placeholder === "file");

  test.each(paths.filter((name) => name !== "REDIS_SOCKET"))("is refused for %s", (name) => {
    expect(() => readSettings({ env: { [name]: word } })).toThrow("leave it unset");
  });

  test("opens no socket", () => {
    const { settings } = readSettings({ env: { REDIS_SOCKET: word } });
    expect(settings).toMatchObject({ redisSocket: undefined });
  });
});
