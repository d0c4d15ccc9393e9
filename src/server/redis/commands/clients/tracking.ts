/** The commands of client-side caching; see ../../tracking/DESIGN.md. */

import { named } from "#base/text/terms.ts";
import { checkJoined } from "#core/contracts/interfaces/peers.ts";
import { syntaxError } from "../../resp/errors.ts";
import { type Args, copyOf } from "../../resp/parser.ts";
import { array, bulk, echoed, fail, integer, map, OK, set } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { ANY_PARTITION, type Mode, Tracker } from "../../tracking/tracker.ts";
import { toInteger } from "../toolkit/arguments.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const FLAGS = ["bcast", "optin", "optout", "noloop"] as const;
const PREFIXES_MAX = { count: 1_000, bytes: 16 * 1024 };
const SWITCH =
  "before disabling tracking for this client, and then re-enabling it with a different";

export const TRACKING = inGroup("connection", {
  "client|tracking": {
    summary: "Reports changes of the keys that this connection caches.",
    syntax:
      "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] " +
      "[OPTOUT] [NOLOOP]",
    since: "6.0.0",
    ...atNode(-3, tracking, { check, runInMulti }),
  },
  "client|caching": {
    summary: "Decides whether the next command's keys are tracked.",
    syntax: "<YES | NO>",
    since: "6.0.0",
    ...atNode(3, caching),
  },
  "client|trackinginfo": {
    summary: "Describes this connection's tracking.",
    since: "6.2.0",
    ...atNode(2, trackingInfo),
  },
  "client|getredir": {
    summary: "Returns the connection that gets this one's invalidations.",
    since: "6.0.0",
    ...atNode(2, (_, { tracker }) => integer(tracker?.mode.redirect ?? -1)),
  },
});

function check([, , state = ""]: Args, { server }: Client): void {
  if (/^on$/i.test(state)) checkJoined(server.peers);
}

async function tracking([, , state = "", ...options]: Args, client: Client) {
  const { mode, prefixes } = parse(options, client);
  if (/^off$/i.test(state)) client.stopTracking();
  else if (/^on$/i.test(state)) {
    const { tracking } = client.server;
    checkMode(mode, prefixes, client.tracker);
    checkPrefixes(prefixes, client.tracker?.prefixes ?? []);
    if (prefixes.length > 0 && !tracking.table.hasRoomForPrefixes) {
      fail(
        "This node tracks too many prefixes; use another node, or raise " +
          `${named("PENDING_BYTES")}.`,
      );
    }
    await tracking.ready();
    const tracker = client.tracker ?? new Tracker(client, mode);
    client.tracker = Object.assign(tracker, { mode, isRedirectBroken: false });
    tracking.add(tracker);
    if (mode.bcast && prefixes.length === 0 && !tracker.prefixes.includes("")) prefixes.push("");
    for (const prefix of prefixes.map(copyOf)) {
      tracker.prefixes.push(prefix);
      tracking.table.addPrefix(prefix, tracker);
    }
  } else throw syntaxError();
  return OK;
}

/**
 * In MULTI, CLIENT TRACKING runs after the transaction, whose reads were therefore not tracked. So
 * the client is told to flush its cache after the reply.
 */
async function runInMulti(args: Args, client: Client) {
  const reply = await tracking(args, client);
  client.tracker?.begins(ANY_PARTITION);
  client.tracker?.flush();
  return reply;
}

function parse(options: Args, client: Client) {
  const mode = { bcast: false, optin: false, optout: false, noloop: false, redirect: 0 };
  const prefixes: string[] = [];
  for (let at = 0; at < options.length; at++) {
    const option = options[at]?.toLowerCase();
    const flag = FLAGS.find((name) => name === option);
    const value = flag === undefined ? options[++at] : undefined;
    if (flag !== undefined) mode[flag] = true;
    else if (option === "prefix" && value !== undefined) prefixes.push(value);
    else if (option !== "redirect" || value === undefined) throw syntaxError();
    else if (mode.redirect !== 0) fail("A client can only redirect to a single other client");
    else if (Tracker.targetOf(client, toInteger(value))) mode.redirect = Number(value);
    else fail("The client ID you want redirect to does not exist");
  }
  return { mode, prefixes };
}

function checkMode({ bcast, optin, optout }: Mode, prefixes: Args, tracker: Tracker | undefined) {
  const old = tracker?.mode;
  if (!bcast && prefixes.length > 0) fail("PREFIX option requires BCAST mode to be enabled");
  if (old && old.bcast !== bcast) fail(`You can't switch BCAST mode on/off ${SWITCH} mode.`);
  if (bcast && (optin || optout)) fail("OPTIN and OPTOUT are not compatible with BCAST");
  if (optin && optout) fail("You can't specify both OPTIN mode and OPTOUT mode");
  if (optin ? old?.optout : optout && old?.optin) {
    fail(`You can't switch OPTIN/OPTOUT mode ${SWITCH} mode.`);
  }
}

function checkPrefixes(added: Args, existing: Args): void {
  const all = existing.concat(added);
  if (all.length > PREFIXES_MAX.count || all.join("").length > PREFIXES_MAX.bytes) {
    fail(`A client has at most ${PREFIXES_MAX.count} prefixes, of 16 KiB in all; use fewer.`);
  }
  for (const [at, prefix] of added.entries()) {
    const overlaps = (other: string) => other.startsWith(prefix) || prefix.startsWith(other);
    const old = existing.filter(overlaps).sort()[0];
    const other = old ?? added.slice(at + 1).find(overlaps);
    if (other === undefined) continue;
    const which = old === undefined ? "another provided" : "an existing";
    const rule = "Prefixes for a single client must not overlap.";
    fail(`Prefix '${prefix}' overlaps with ${which} prefix '${other}'. ${rule}`);
  }
}

/**
 * Only validates CLIENT CACHING. dispatch/tracked.ts applies it, because the reads of a pipeline
 * are registered before its commands run.
 */
function caching([, , answer = ""]: Args, { tracker }: Client) {
  if (tracker === undefined) {
    fail(
      "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or " +
        "OPTOUT mode enabled",
    );
  }
  if (!/^(yes|no)$/i.test(answer)) throw syntaxError();
  if (answer.toLowerCase() === cachingAnswerOf(tracker.mode)) return OK;
  const [word, mode] = /^yes$/i.test(answer) ? ["YES", "OPTIN"] : ["NO", "OPTOUT"];
  fail(`CLIENT CACHING ${word} is only valid when tracking is enabled in ${mode} mode.`);
}

/** The argument that CLIENT CACHING takes in this mode. */
export function cachingAnswerOf({ optin, optout }: Mode): string | undefined {
  return optin ? "yes" : optout ? "no" : undefined;
}

function trackingInfo(_: Args, { tracker, protocol }: Client) {
  const { mode, caching, isRedirectBroken, prefixes = [] } = tracker ?? {};
  const answer = mode && caching && cachingAnswerOf(mode);
  const flags = [
    tracker ? "on" : "off",
    ...FLAGS.filter((flag) => flag !== "noloop" && mode?.[flag]),
    answer && `caching-${answer}`,
    mode?.noloop && "noloop",
    isRedirectBroken && "broken_redirect",
  ];
  return map(protocol, {
    flags: set(protocol, flags.filter((flag) => typeof flag === "string").map(bulk)),
    redirect: integer(mode?.redirect ?? -1),
    prefixes: array(prefixes.toSorted().map(echoed)),
  });
}
