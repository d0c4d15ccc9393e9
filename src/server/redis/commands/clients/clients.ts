/** The commands that watch and control connections. */

import { badSubcommand, syntaxError } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { fail, integer, OK, type Reply, verbatim } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { actEverywhere } from "../../session/client-list.ts";
import { checkReadsEverything } from "../../session/reads-everything.ts";
import { toCount, toInteger } from "../toolkit/arguments.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { top } from "./top.ts";

const runInMulti = () => "-ERR This command can't run in a transaction; omit the MULTI.\r\n";

export const CLIENTS = inGroup("connection", {
  "client|list": {
    summary: "Describes each connection that the token may see, at all nodes.",
    syntax: "[TYPE <NORMAL | PUBSUB> | ID client-id [client-id ...]]",
    since: "2.4.0",
    categories: ["admin", "dangerous", "connection"],
    ...atNode(-2, list),
  },
  "client|kill": {
    summary: "Closes the matching connections, at all nodes.",
    syntax:
      "<address | ID client-id | ADDR address | LADDR address | USER username | TYPE type " +
      "| MAXAGE seconds> [SKIPME <YES | NO>]",
    since: "2.4.0",
    ...atNode(-3, kill, { needs: "admin" }),
  },
  "client|unblock": {
    summary: "Ends a connection's wait for keys.",
    syntax: "client-id [TIMEOUT | ERROR]",
    since: "5.0.0",
    categories: ["admin", "dangerous", "connection"],
    ...atNode(-3, unblock),
  },
  "client|reply": {
    summary: "Suppresses this connection's replies, or only the next one.",
    syntax: "<ON | OFF | SKIP>",
    since: "3.2.0",
    ...atNode(3, setReplies, { runInMulti }),
  },
  "client|no-touch": {
    summary: "Is accepted, and has no effect.",
    syntax: "<ON | OFF>",
    since: "7.2.0",
    // NO-TOUCH has no effect: key accesses are counted in the store, which knows no connections.
    ...atNode(3, ignoreSwitch),
  },
  "client|no-evict": {
    summary: "Is accepted, and has no effect.",
    syntax: "<ON | OFF>",
    since: "7.0.0",
    categories: ["admin", "dangerous", "connection"],
    // In Redis, NO-EVICT exempts a client from `maxmemory-clients`, which kvnode does not have.
    ...atNode(3, ignoreSwitch),
  },
  monitor: {
    summary: "Streams the commands of this node's clients.",
    since: "1.0.0",
    group: "server",
    ...atNode(1, monitor, { needs: "admin", runInMulti }),
  },
});

async function list([, , option, ...values]: Args, client: Client): Promise<Reply> {
  const name = option?.toLowerCase();
  if (name === "top") return top(values, client);
  let filters: string[] = [];
  if (name === "type" && values.length === 1) filters = [`type=${toType(values[0])}`];
  else if (name === "id" && values.length > 0) {
    filters = values.map((id) => `id=${toInteger(id, "ERR Invalid client ID")}`);
  } else if (name !== undefined) throw syntaxError();
  return verbatim(client.protocol, (await actEverywhere(client, "list", filters)).join(""));
}

async function kill(args: Args, client: Client): Promise<Reply> {
  if (args.length === 3) {
    const count = total(await actEverywhere(client, "kill", [`addr=${args[2]}`]));
    return count > 0 ? OK : "-ERR No such client\r\n";
  }
  const wanted: Record<string, string | number> = { skip: client.id };
  for (let at = 2; at < args.length; at += 2) {
    const [name = "", value] = [args[at]?.toLowerCase(), args[at + 1]];
    if (value === undefined) throw syntaxError();
    if (name === "id") toCount(value, "ERR client-id should be greater than 0", 1);
    if (/^(id|l?addr|user)$/.test(name)) wanted[name] = value;
    else if (name === "maxage") wanted.maxage = toAge(value);
    else if (name === "type") wanted.type = toType(value);
    else if (name !== "skipme" || !/^(yes|no)$/i.test(value)) throw syntaxError();
    else wanted.skip = /yes/i.test(value) ? client.id : "";
  }
  const filters = Object.entries(wanted).map((filter) => filter.join("="));
  return integer(total(await actEverywhere(client, "kill", filters)));
}

async function unblock(args: Args, client: Client) {
  const [, , id, reason = "timeout", ...others] = args;
  if (others.length > 0) throw badSubcommand(args);
  const action = reason.toLowerCase();
  if (action !== "timeout" && action !== "error") {
    fail("CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  return integer(total(await actEverywhere(client, action, [`id=${toInteger(id)}`])));
}

function toAge(arg: string): number {
  const seconds = toInteger(arg, "ERR maxage is not an integer or out of range");
  if (seconds < 1) fail("maxage should be greater than 0");
  return seconds;
}

function toType(arg = ""): string {
  if (/^(normal|pubsub|master|replica|slave)$/i.test(arg)) return arg.toLowerCase();
  fail(`Unknown client type '${arg}'`);
}

function total(counts: readonly string[]): number {
  return counts.reduce((sum, count) => sum + (Number(count) || 0), 0);
}

function setReplies([, , mode = ""]: Args, client: Client): Reply {
  if (/^on$/i.test(mode)) client.muted = 0;
  else if (/^off$/i.test(mode)) client.muted = Number.POSITIVE_INFINITY;
  // SKIP suppresses two replies: its own and the next one.
  else if (/^skip$/i.test(mode)) client.muted = Math.max(client.muted, 2);
  else throw syntaxError();
  return OK;
}

function ignoreSwitch([, , mode = ""]: Args): Reply {
  if (!/^(on|off)$/i.test(mode)) throw syntaxError();
  return OK;
}

function monitor(_: Args, client: Client): Reply {
  checkReadsEverything(client.token, "MONITOR");
  client.server.monitors.add(client);
  return OK;
}
