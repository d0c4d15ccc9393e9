/** The parts of src/server/security that can be tested without a process. */

import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Clock } from "#base/clock.ts";
import { silentLogger } from "#base/logging/log.ts";
import { lookUp } from "#base/net/lookup.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { readSettings } from "#server/config/read-settings.ts";
import { securityWarnings } from "#server/config/security.ts";
import { AuthFailures } from "#server/security/auth-failures.ts";
import { derive, mac } from "#server/security/peer-proof.ts";
import { isOwnAddress, PeerSessions } from "#server/security/peer-sessions.ts";
import { formatTokenLine, hashOfToken, parseTokens } from "#server/security/tokens-file.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { functionsOf } from "../../../support/stand-ins/wall-clock.ts";

const makeDirectory = temporaryDirectories();
const hash = hashOfToken("a");

describe("a tokens file", () => {
  test.each(["", "app/", "*", "a b", '"', "#", "ü\n"])("keeps the prefix %j", (prefix) => {
    const token = { name: "a", role: "read", prefix, hash } as const;
    expect(parseTokens(`\ufeff# x\r\n\r\n ${formatTokenLine(token)}\t# y\r\n`)).toEqual([token]);
  });

  test.each([
    [`a read ${hash}`, "line 1 must have name, role, prefix and hash"],
    [`a root * ${hash}`, "one of the roles"],
    [`a read app/* ${hash}`, "without *"],
    ["a read * kvn_abc", "not with the token itself"],
    [`a read * ${hash}\nb admin * ${hash}`, "line 2 repeats the name or hash"],
    [Buffer.from(`a read * ${hash}`, "utf16le").toString(), "save the file as UTF-8"],
  ])("is rejected (%#)", (text, sentence) => {
    expect(() => parseTokens(text)).toThrow(sentence);
  });
});

test("delays after failures grow per address, and only a limited number wait at once", () => {
  const waits: number[] = [];
  const after: Clock["after"] = (ms) => {
    waits.push(ms);
    return () => {};
  };
  const clock = { ...functionsOf(systemClock), after };
  const tries = new AuthFailures({ clock, logger: silentLogger, waitingMax: 8 });
  for (const from of "aaaaaaabbb") void tries.refuse(from, "wrong");
  expect(waits).toEqual([25, 50, 100, 200, 400, 750, 750, 25]);
});

describe("a handshake", () => {
  function begin(overTls = false) {
    const time = { ms: 1 };
    const clock = { ...functionsOf(systemClock), nowMs: () => time.ms };
    const isOwnAddress = async () => true;
    const peers = new PeerSessions({ secrets: ["s"], overTls, clock, isOwnAddress });
    const said = { challenge: peers.challenge("here"), nonce: "n", target: "t", overTls: false };
    const words = `${said.challenge} n t ${derive("s", "dialler", said)}`;
    return { time, peers, words, request: `1 ${mac(derive("s", "requests", said), "1")}` };
  }

  test("and each later request are valid once, and only on their own connection", async () => {
    const { peers, words, request } = begin();
    await expect(peers.admit("there", words)).rejects.toThrow("PEER_SECRET");
    await peers.admit("here", words);
    const proved = ["there", "here", "here"].map((from) => peers.proves(from, request));
    expect(proved).toEqual([false, true, false]);
    await expect(peers.admit("here", words)).rejects.toThrow("PEER_SECRET");
  });

  test("is rejected if it is late, or was relayed from plain text into TLS", async () => {
    const [late, carried] = [begin(), begin(true)];
    late.time.ms += 10_000;
    for (const { peers, words } of [late, carried]) {
      await expect(peers.admit("here", words)).rejects.toThrow("PEER_SECRET");
    }
  });
});

test.each([
  ["0.0.0.0", "http://db1:80", true],
  ["0.0.0.0", "http://localhost:5000", true],
  ["0.0.0.0", "http://localhost:5001", false],
  ["127.0.0.2", "http://127.0.0.3:5000", false],
  ["0.0.0.0", "rubbish", false],
])("a node on %s:5000 behind db1:80 recognizes %s as its address: %p", async (host, target, is) => {
  expect(
    await isOwnAddress({ address: "http://db1:80", host, port: 5000 }, target, { resolve: lookUp }),
  ).toBe(is);
});

describe("settings", () => {
  test.each([
    [{ PEER_SECRET: "hush,b,c" }, "two secrets separated by a comma"],
    [{ PEER_SECRET: "," }, "with a secret"],
    [{ PEER_SECRET: "hush", PEER_SECRET_FILE: "a" }, "set only one"],
    [{ PEER_SECRET_FILE: "hush" }, "can't be read"],
    [{ TLS_KEY: "-----BEGIN PRIVATE KEY-----hush" }, "not its contents"],
    [{ TLS_CERT: "a" }, "TLS_KEY is missing"],
    [{ TLS_CLIENT_CA: "a" }, "TLS_CERT is missing"],
    [{ TLS_CERT: "a", TLS_KEY: "b", FOLLOWERS: "a:1" }, "TLS_CA is missing"],
  ])("%j are rejected without echoing a secret", (env, sentence) => {
    expect(() => readSettings({ env })).toThrow(sentence);
    expect(() => readSettings({ env })).not.toThrow("hush");
  });

  test("read the secret from a file as editors save it", () => {
    const PEER_SECRET_FILE = join(makeDirectory(), "secret");
    writeFileSync(PEER_SECRET_FILE, "\ufeffnew #1, old\r\n");
    const { settings, described } = readSettings({ env: { PEER_SECRET_FILE } });
    expect(settings.security.peerSecrets).toEqual(["new #1", "old"]);
    expect(described.PEER_SECRET).toBe("set");
  });

  test("report open access only if the node listens beyond localhost", () => {
    const open = (HOST: string) => securityWarnings(readSettings({ env: { HOST } }).settings);
    expect(open("0.0.0.0")).toEqual([expect.stringContaining("open to anyone")]);
    expect(open("127.0.0.1")).toEqual([]);
  });
});
