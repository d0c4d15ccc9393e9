/** REQUIREPASS among the other settings. */
import { expect, test } from "bun:test";
import { readSettings } from "#server/config/read-settings.ts";
import { securityWarnings } from "#server/config/security.ts";
import { loginsOf } from "#server/security/users.ts";
import { refusalOf, type Texts } from "./refusal.ts";

const REQUIREPASS = "plum";
const PEER_SECRET = "0123456789abcdef";

test.each([
  ["a,b #c $HOME é", "a,b #c $HOME é"],
  ['"plum"', '"plum"'],
  [" plum\r\n", "plum"],
])("REQUIREPASS=%j is the password %j", (given, password) => {
  const { users = [] } = readSettings({ env: { REQUIREPASS: given } }).settings.security;
  const logins = loginsOf(users);
  expect(logins.find(password)).toMatchObject({ name: "default", role: "admin", prefix: "" });
  expect([logins.find("wrong"), logins.anonymous]).toEqual([undefined, undefined]);
});

test.each<[Texts, string]>([
  [{ REQUIREPASS: "" }, "REQUIREPASS is not allowed: it is empty"],
  [{ REQUIREPASS: " \n" }, "REQUIREPASS is not allowed: it is empty"],
  [{ REQUIREPASS: "plum\nplum" }, "expected one line"],
  [{ REQUIREPASS: "plum\ufffd" }, "not valid UTF-8"],
  [{ REQUIREPASS, TOKENS_FILE: "tokens" }, "REQUIREPASS and TOKENS_FILE are both set"],
])("%j is refused without showing the password", (env, sentence) => {
  expect(refusalOf(env)).toContain(sentence);
  expect(refusalOf(env)).not.toContain(REQUIREPASS);
});

test.each<Texts>([
  { FOLLOWERS: "b:1" },
  { ROLE: "follower" },
  { MEMBERS: "127.0.0.1:5000", FAILOVER_TIMEOUT: "2s" },
  { CONTROLLER: "c:1" },
  { ROLE: "controller" },
])("a node with %j and a password or tokens needs a strict peer secret", (role) => {
  const tokens = { TOKENS_FILE: "tokens" };
  const certificates = { TLS_CERT: "a", TLS_KEY: "b", TLS_CA: "c", TLS_CLIENT_CA: "c" };
  for (const logins of [{ REQUIREPASS }, tokens, { ...tokens, ...certificates }]) {
    for (const weak of [{}, { PEER_SECRET: `${PEER_SECRET},` }]) {
      expect(refusalOf({ ...role, ...weak, ...logins })).toContain("set the same PEER_SECRET");
    }
  }
  const { settings } = readSettings({ env: { ...role, REQUIREPASS, PEER_SECRET } });
  expect(settings.security.peerSecrets).toEqual([PEER_SECRET]);
});

test("a single node with a password gets no warning, and logs only that it is set", () => {
  const env = { REQUIREPASS, REDIS_PASSWORD: REQUIREPASS };
  const { settings, described, ignored } = readSettings({ env });
  expect([...securityWarnings(settings), ...ignored]).toEqual([]);
  expect(described).toMatchObject({ REQUIREPASS: "set", PEER_SECRET: "none" });
});
