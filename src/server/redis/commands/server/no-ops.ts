/** Commands that ask for a state that a node is always in, or about data that it never has. */
import type { Args } from "../../resp/parser.ts";
import { array, fail, integer, OK, type Reply, verbatim } from "../../resp/reply.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const ADMIN = { needs: "admin" } as const;
const NO_MONITOR =
  "Latency monitoring is disabled, because kvnode has no latency monitor. " +
  "Find slow requests with SLOWLOG GET, and latency histograms at /metrics.\n";

export const NO_OPS = inGroup("server", {
  "memory|purge": {
    summary: "Has no effect, because a node releases unused memory by itself.",
    since: "4.0.0",
    ...atNode(2, () => OK, { inScript: () => OK }),
  },
  latency: {
    summary: "Answers as Redis does while its latency monitor is disabled.",
    since: "2.8.13",
    helpSince: "2.8.13",
    refusedAsUnknown: true,
  },
  "latency|latest": {
    summary: "Returns no events.",
    since: "2.8.13",
    ...atNode(2, () => array([]), ADMIN),
  },
  "latency|history": {
    summary: "Returns no samples.",
    syntax: "event",
    since: "2.8.13",
    ...atNode(3, () => array([]), ADMIN),
  },
  "latency|reset": {
    summary: "Has no events to forget.",
    syntax: "[event [event ...]]",
    since: "2.8.13",
    ...atNode(-2, () => integer(0), ADMIN),
  },
  "latency|doctor": {
    summary: "Says where kvnode reports latency.",
    since: "2.8.13",
    ...atNode(2, (_, { protocol }) => verbatim(protocol, NO_MONITOR), ADMIN),
  },
  "client|unpause": {
    summary: "Has no effect, because clients are never paused.",
    since: "6.2.0",
    group: "connection",
    ...atNode(2, () => OK, ADMIN),
  },
  "script|debug": {
    summary: "Accepts only NO, because there is no debugger.",
    syntax: "<YES | SYNC | NO>",
    since: "3.2.0",
    group: "scripting",
    ...atNode(3, setDebugMode),
  },
});

function setDebugMode([, , mode = ""]: Args): Reply {
  if (/^no$/i.test(mode)) return OK;
  if (!/^(yes|sync)$/i.test(mode)) fail("Use SCRIPT DEBUG YES/SYNC/NO");
  fail("There is no debugger; trace a script with redis.log, which writes to the node's log.");
}
