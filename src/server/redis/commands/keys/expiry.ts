/** Commands that read or change a key's TTL. */
import type { KeyTest } from "#core/contracts/requests/operations.ts";
import type { View } from "#core/engine/view.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, type Reply } from "../../resp/reply.ts";
import type { Command, Session } from "../../session/client.ts";
import { type TimeUnit, toExpiry, toKey } from "../toolkit/arguments.ts";
import {
  counted,
  guarded,
  inGroup,
  planRead,
  planWrite,
  reads,
  renewal,
  whetherDone,
} from "../toolkit/shapes.ts";

/** The test that each option applies to the key's current TTL. */
const TESTS = new Map<string, KeyTest["is"]>([
  ["NX", "endless"],
  ["XX", "ending"],
  ["GT", "sooner"],
  ["LT", "later"],
]);

export const EXPIRY = inGroup("generic", {
  ttl: {
    summary: "Returns the seconds until a key expires.",
    syntax: "key",
    since: "1.0.0",
    fast: true,
    ...timeLeft(1_000),
  },
  pttl: {
    summary: "Returns the milliseconds until a key expires.",
    syntax: "key",
    since: "2.6.0",
    fast: true,
    ...timeLeft(1),
  },
  expiretime: {
    summary: "Returns when a key expires, in Unix seconds.",
    syntax: "key",
    since: "7.0.0",
    fast: true,
    ...expiryTime(1_000),
  },
  pexpiretime: {
    summary: "Returns when a key expires, in Unix milliseconds.",
    syntax: "key",
    since: "7.0.0",
    fast: true,
    ...expiryTime(1),
  },
  expire: {
    summary: "Gives a key a TTL in seconds.",
    syntax: "key seconds [NX | XX | GT | LT]",
    since: "1.0.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...expire("expire", "EX"),
  },
  pexpire: {
    summary: "Gives a key a TTL in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT]",
    since: "2.6.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...expire("pexpire", "PX"),
  },
  expireat: {
    summary: "Makes a key expire at a given time.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT]",
    since: "1.2.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...expire("expireat", "EXAT"),
  },
  pexpireat: {
    summary: "A more precise EXPIREAT.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT]",
    since: "2.6.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...expire("pexpireat", "PXAT"),
  },
  persist: {
    summary: "Clears a key's TTL.",
    syntax: "key",
    since: "2.2.0",
    fast: true,
    keyFlags: ["RW update"],
    removes: true,
    ...planWrite(2, (key) => ({
      operations: guarded([{ key, is: "ending" }], [renewal(key, null)]),
      reply: whetherDone,
    })),
  },
});

function timeLeft(unitMs: number): Command {
  const command = planRead(({ value, ttlMs }) => {
    if (value === undefined) return integer(-2);
    return integer(ttlMs === undefined ? -1 : Math.round(Math.floor(ttlMs) / unitMs));
  }, "type");
  // Read at the leader. A follower's clock lags, so it would report too long a TTL, even longer
  // than the one that was set.
  return { ...command, local: false };
}

/** Builds EXPIRETIME. The leader converts to Unix time itself, so no network delay is added. */
function expiryTime(unitMs: number): Command {
  function evaluate([, key]: Args, session: Session, view: View): Reply {
    const { value, expiresAtMs } = view.live(view.header(toKey(key, session), false)) ?? {};
    counted({ value }, session);
    if (expiresAtMs === undefined) return integer(value === undefined ? -2 : -1);
    return integer(Math.round((view.clockOriginMs + expiresAtMs) / unitMs));
  }
  return reads(2, evaluate, { local: false });
}

function expire(name: string, unit: TimeUnit): Command {
  return planWrite(-3, (key, args) => {
    const asked = args.length > 3 ? testsOf(args.slice(3)) : undefined;
    const ttlMs = toExpiry(args[2] ?? "", unit, name);
    const tests = asked?.map((is) => ({ key, is, ttlMs })) ?? [{ key, is: "present", ttlMs }];
    return { operations: guarded(tests, [renewal(key, ttlMs)]), reply: whetherDone };
  });
}

function testsOf(options: Args): KeyTest["is"][] {
  const tests = new Set<KeyTest["is"]>();
  for (const option of options) {
    const test = TESTS.get(option.toUpperCase());
    if (test === undefined) fail(`Unsupported option ${option}`);
    tests.add(test);
  }
  if (tests.has("endless") && tests.size > 1) {
    fail("NX and XX, GT or LT options at the same time are not compatible");
  }
  if (tests.has("sooner") && tests.has("later")) {
    fail("GT and LT options at the same time are not compatible");
  }
  return [...tests];
}
