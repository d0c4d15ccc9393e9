/** Connection commands, including those that client libraries send when they connect. */

import { REDIS_VERSION } from "#base/keyspace/redis-version.ts";
import { syntaxError, wrongArity } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  echoed,
  fail,
  integer,
  map,
  nil,
  OK,
  type Reply,
  ReplyError,
  verbatim,
} from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { lineOf } from "../../session/client-list.ts";
import { modeOf } from "../server/info.ts";
import { masterLinkOf } from "../server/role.ts";
import { toDatabase, toInteger } from "../toolkit/arguments.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

export const SESSION = inGroup("connection", {
  hello: {
    summary: "Selects RESP2 or RESP3.",
    syntax: "[protover [AUTH username password] [SETNAME clientname]]",
    since: "6.0.0",
    fast: true,
    ...atNode(-1, hello, {
      needs: "nothing",
      slowOnPurpose: true,
      secretFrom: 2,
      check: checkHello,
    }),
  },
  auth: {
    summary: "Logs in with a token as the password.",
    syntax: "[username] password",
    since: "1.0.0",
    fast: true,
    ...atNode(-2, auth, { needs: "nothing", slowOnPurpose: true, secretFrom: 1, check: checkAuth }),
  },
  quit: {
    summary: "Ends the connection after the pending replies.",
    since: "1.0.0",
    fast: true,
    ...atNode(-1, quit, { needs: "nothing", inMulti: "immediate", whileSubscribed: true }),
  },
  reset: {
    summary: "Returns the connection to its initial state.",
    since: "6.2.0",
    fast: true,
    ...atNode(1, reset, { needs: "nothing", inMulti: "immediate", whileSubscribed: true }),
  },
  ping: {
    summary: "Replies with PONG, or with the message.",
    syntax: "[message]",
    since: "1.0.0",
    fast: true,
    ...atNode(-1, pingFrom, { whileSubscribed: true, inScript: ping }),
  },
  echo: {
    summary: "Replies with the message.",
    syntax: "message",
    since: "1.0.0",
    fast: true,
    ...atNode(2, echo, { inScript: echo }),
  },
  select: {
    summary: "Switches this connection to a database.",
    syntax: "index",
    since: "1.0.0",
    fast: true,
    ...atNode(2, select, { inMulti: "selects", inScript: select }),
  },
  readonly: {
    summary: "Lets this connection read from the local replica, which may be stale.",
    since: "3.0.0",
    fast: true,
    ...atNode(1, (_, client) => allowStaleReads(client, true)),
  },
  readwrite: {
    summary: "Returns this connection to fresh reads.",
    since: "3.0.0",
    fast: true,
    ...atNode(1, (_, client) => allowStaleReads(client, false)),
  },
  client: {
    summary: "Inspects and controls connections.",
    since: "2.4.0",
    helpSince: "5.0.0",
  },
  "client|id": {
    summary: "Returns this connection's number.",
    since: "5.0.0",
    ...atNode(2, (_, { id }) => integer(id)),
  },
  "client|setname": {
    summary: "Labels this connection.",
    syntax: "connection-name",
    since: "2.6.9",
    ...atNode(3, ([, , name], client) => label(client, "name", name)),
  },
  "client|getname": {
    summary: "Returns the label from CLIENT SETNAME.",
    since: "2.6.9",
    ...atNode(2, (_, { labels: { name }, protocol }) => (name === "" ? nil(protocol) : bulk(name))),
  },
  "client|setinfo": {
    summary: "Records which library is connected.",
    syntax: "<LIB-NAME libname | LIB-VER libver>",
    since: "7.2.0",
    ...atNode(4, setInfo),
  },
  "client|info": {
    summary: "Describes this connection in one line.",
    since: "6.2.0",
    ...atNode(2, (_, client) => verbatim(client.protocol, lineOf(client))),
  },
  acl: {
    summary: "Reports on access, which tokens control.",
    since: "6.0.0",
    helpSince: "6.0.0",
    group: "server",
    refusedAsUnknown: true,
  },
  "acl|whoami": {
    summary: 'Returns the name of this connection\'s token, or "default".',
    since: "6.0.0",
    group: "server",
    ...atNode(2, (_, { token }) => bulk(token?.name ?? "default")),
  },
  module: {
    summary: "Reports on modules.",
    since: "4.0.0",
    helpSince: "5.0.0",
    group: "server",
    refusedAsUnknown: true,
  },
  "module|list": {
    summary: "Returns an empty list, because kvnode has no modules.",
    since: "4.0.0",
    group: "server",
    categories: ["admin", "dangerous"],
    ...atNode(2, () => array([])),
  },
});

/**
 * Refuses a change of user inside MULTI. The whole transaction is applied as one user, so the new
 * user's rules could not limit the commands after the AUTH.
 */
function checkAuth(args: Args, { queue, token, server }: Client): void {
  if (queue === undefined || token === undefined || server.credentials === "token") return;
  if (token.name !== (args.length > 2 ? args[1] : "default")) {
    fail("A transaction can't change the user; log in before MULTI.");
  }
}

function checkHello(args: Args, client: Client): void {
  for (let at = 2; at < args.length;) {
    const logsIn = /^auth$/i.test(args[at] ?? "");
    if (logsIn) checkAuth(args.slice(at, at + 3), client);
    at += logsIn ? 3 : 2;
  }
}

async function hello([, version, ...options]: Args, client: Client): Promise<Reply> {
  const protocol =
    version === undefined
      ? client.protocol
      : toInteger(version, "ERR Protocol version is not an integer or out of range");
  if (protocol !== 2 && protocol !== 3)
    throw new ReplyError("NOPROTO unsupported protocol version");
  let [user, password, name]: (string | undefined)[] = [];
  for (let option = options.shift(); option !== undefined; option = options.shift()) {
    if (/^auth$/i.test(option) && options.length >= 2) [user, password] = options.splice(0, 2);
    else if (/^setname$/i.test(option) && options.length >= 1)
      name = toLabel("name", options.shift());
    else fail(`Syntax error in HELLO option '${option}'`);
  }
  if (password !== undefined) await logIn(client, password, user);
  if (!client.admitted) {
    throw new ReplyError(
      "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO " +
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the " +
        "RESP protocol version at the same time",
    );
  }
  if (name !== undefined) client.labels.name = name;
  client.protocol = protocol;
  return map(protocol, {
    server: bulk("redis"),
    version: bulk(REDIS_VERSION),
    proto: integer(protocol),
    id: integer(client.id),
    mode: bulk(modeOf(client.server)),
    role: bulk(masterLinkOf(client.server) ? "replica" : "master"),
    modules: array([]),
  });
}

async function auth(args: Args, client: Client): Promise<Reply> {
  if (args.length > 3) throw syntaxError();
  const tokens = client.server.access?.tokens;
  if (args.length === 2 && (tokens === undefined || tokens.anonymous !== undefined)) {
    fail(
      "AUTH <password> called without any password configured for the default user. Are you " +
        "sure your configuration is correct?",
    );
  }
  await logIn(client, args.at(-1) ?? "", args.length === 3 ? args[1] : undefined);
  return OK;
}

async function logIn(client: Client, password: string, user = "default"): Promise<void> {
  const { access, credentials } = client.server;
  if (access?.tokens === undefined && (credentials === "token" || user === "default")) return;
  const token = access?.tokens?.find(password, user);
  if (token !== undefined) return client.useToken(token);
  const what = credentials === "token" ? "an unknown token" : "a wrong user name or password";
  await access?.authFailures.refuse(client.ip, `AUTH was called with ${what}.`);
  throw new ReplyError("WRONGPASS invalid username-password pair or user is disabled.");
}

function quit(_: Args, client: Client): Reply {
  client.quits = true;
  return OK;
}

function reset(_: Args, client: Client): Reply {
  client.discard();
  client.subscriber?.clear();
  client.stopTracking();
  client.useToken(client.server.access?.tokens?.anonymous);
  client.server.monitors.delete(client);
  client.muted = 0;
  client.protocol = 2;
  client.database = 0;
  client.reads.mayBeStale = false;
  client.labels.name = "";
  return "+RESET\r\n";
}

function allowStaleReads(client: Client, allowed: boolean): Reply {
  client.reads.mayBeStale = allowed;
  return OK;
}

function pingFrom(args: Args, client: Client): Reply {
  const reply = ping(args);
  return client.onlyListens ? array([bulk("pong"), echoed(args[1] ?? "")]) : reply;
}

function ping(args: Args): Reply {
  if (args.length > 2) throw wrongArity("ping");
  return args[1] === undefined ? "+PONG\r\n" : echoed(args[1]);
}

function echo([, message = ""]: Args): Reply {
  return echoed(message);
}

/** In a script, the database changes only for the rest of that script. */
function select([, index]: Args, caller: { database: number }): Reply {
  caller.database = toDatabase(index);
  return OK;
}

function setInfo([, , attribute = "", text]: Args, client: Client): Reply {
  const name = attribute.toLowerCase();
  if (name === "lib-name" || name === "lib-ver") return label(client, name, text);
  fail(`Unrecognized option '${attribute}'`);
}

function label(client: Client, name: keyof Client["labels"], text?: string): Reply {
  client.labels[name] = toLabel(name, text);
  return OK;
}

function toLabel(name: keyof Client["labels"], text = ""): string {
  if (!/^[!-~]{0,1024}$/.test(text)) {
    const what = name === "name" ? "Client names" : name;
    fail(`${what} cannot contain spaces, newlines or special characters.`);
  }
  return text;
}
