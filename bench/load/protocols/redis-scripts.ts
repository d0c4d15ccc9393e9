/** A rate limiter and a lock over the Redis protocol. Each command is sent with a WAIT. */
import type { ScriptName } from "../load-spec.ts";
import { type Answer, type Codec, type Protocol, SERVED } from "../protocol.ts";
import { type RedisOptions, toCommand, waitCommand } from "./redis.ts";

export interface ScriptProtocol extends Protocol {
  /** The server must have these scripts before the first request. */
  readonly scripts: readonly string[];
}

/** Points to consume, the window in seconds, the limit, and the window again. */
const LIMITER_ARGUMENTS = ["1", "3600", "1000000000", "3600"];
/** A positive count and the time left in the window. */
const LIMITER_REPLY = /^\*2\r\n:[1-9]\d*\r\n:\d+\r\n$/;
/** All clients use the same value. If two held a lock, the second release would still fail. */
const LOCK_VALUE = "0123456789abcdef".repeat(2);
const LOCK_MS = "60000";
const [YES, NO] = [":1\r\n", ":0\r\n"];

export async function redisScripts(
  name: ScriptName,
  options: RedisOptions,
): Promise<ScriptProtocol> {
  if (name === "delex-lock") return plainLock(options);
  // Only these workloads pay for loading the libraries.
  const { lengthened, limiterScript, lockScripts } = await import("../library-scripts.ts");
  if (name === "lock") return scriptedLock(lockScripts(), options);
  return limiter(name === "limiter" ? limiterScript() : lengthened(limiterScript()), options);
}

function callOf(script: string, options: RedisOptions, ...words: string[]) {
  const digest = Bun.SHA1.hash(script, "hex");
  const wait = waitCommand(options);
  return (key: string) => Buffer.from(toCommand("EVALSHA", digest, "1", key, ...words) + wait);
}

function limiter(script: string, options: RedisOptions): ScriptProtocol {
  const consume = callOf(script, options, ...LIMITER_ARGUMENTS);
  const judge = (reply: string) => (LIMITER_REPLY.test(reply) ? SERVED : wrong(reply));
  return {
    scripts: [script],
    encode: ({ key }) => consume(key),
    codec: () => ({ feed: readReplies(options, judge) }),
  };
}

function scriptedLock(
  scripts: { acquire: string; release: string },
  options: RedisOptions,
): ScriptProtocol {
  const acquireOf = callOf(scripts.acquire, options, LOCK_VALUE, LOCK_MS);
  const releaseOf = callOf(scripts.release, options, LOCK_VALUE);
  const steps = { acquireOf, releaseOf, acquired: YES, taken: NO };
  return { scripts: [scripts.acquire, scripts.release], ...lock(steps, options) };
}

function plainLock(options: RedisOptions): ScriptProtocol {
  const send = (...words: string[]) => Buffer.from(toCommand(...words) + waitCommand(options));
  const acquireOf = (key: string) => send("SET", key, LOCK_VALUE, "NX", "PX", LOCK_MS);
  const releaseOf = (key: string) => send("DELEX", key, "IFEQ", LOCK_VALUE);
  const steps = { acquireOf, releaseOf, acquired: "+OK\r\n", taken: "$-1\r\n" };
  return { scripts: [], ...lock(steps, options) };
}

interface LockSteps {
  acquireOf(key: string): Uint8Array;
  releaseOf(key: string): Uint8Array;
  /** The two replies to an acquisition. */
  readonly acquired: string;
  readonly taken: string;
}

/** One request acquires a lock, retrying at once while it is taken, and then releases it. */
function lock(
  { acquireOf, releaseOf, acquired, taken }: LockSteps,
  options: RedisOptions,
): Protocol {
  const releases = new Map<Uint8Array | undefined, Uint8Array>();
  const codec = (): Codec => {
    let acquire: Uint8Array | undefined;
    let outgoing: Uint8Array | undefined;
    let holds = false;
    return {
      prepare(request) {
        [acquire, holds] = [request, false];
        return request;
      },
      feed: readReplies(options, (reply) => {
        if (holds) return reply === YES ? SERVED : wrong(reply, "the release returned");
        if (reply !== acquired && reply !== taken) return wrong(reply);
        holds = reply === acquired;
        outgoing = holds ? releases.get(acquire) : acquire;
        return undefined;
      }),
      takeOutgoing() {
        const next = outgoing;
        outgoing = undefined;
        return next;
      },
    };
  };
  return {
    encode({ key }) {
      const acquire = acquireOf(key);
      releases.set(acquire, releaseOf(key));
      return acquire;
    },
    codec,
  };
}

/** Collects a script's reply, which is one line or an array of lines, and checks that of WAIT. */
function readReplies(
  { replicas, synced }: RedisOptions,
  judge: (reply: string) => Answer | undefined,
): Codec["feed"] {
  let text = "";
  return (chunk) => {
    text += chunk.toString("latin1");
    const lines = text.startsWith("*") ? 1 + Number.parseInt(text.slice(1), 10) : 1;
    let end = 0;
    for (let line = 0; line < lines; line++) {
      end = text.indexOf("\n", end) + 1;
      if (end === 0) return undefined;
    }
    // WAITAOF replies with an array, whose last element counts the replicas.
    const waitLines = text.slice(end).split("\r\n").slice(0, -1);
    if (replicas > 0 && waitLines.length < (synced ? 3 : 1)) return undefined;
    const [reply, waited = "0"] = [text.slice(0, end), waitLines.at(-1)?.slice(1)];
    text = "";
    if (reply.startsWith("-") || Number(waited) >= replicas) return judge(reply);
    const body = `WAIT counted ${waited} of ${replicas} replicas`;
    return { status: 0, body, last: false, failure: "short" };
  };
}

/** Drops the connection, because the rest of an unexpected reply may still be on its way. */
function wrong(reply: string, what = "the server returned"): Answer {
  return { status: 0, body: `${what} ${JSON.stringify(reply)}`, last: true, failure: "wrong" };
}
