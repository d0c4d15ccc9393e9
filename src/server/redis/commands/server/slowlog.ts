/** SLOWLOG. It shows the requests of both protocols, with their keys as the only arguments. */
import type { SlowRequest } from "#core/contracts/api/answers.ts";
import { coversKey } from "../../../security/scope.ts";
import { badSubcommand } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import { array, bulk, integer, keyBulk, OK, type Reply } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";
import { toCount } from "../toolkit/arguments.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";

const ADMIN = { needs: "admin" } as const;
const DEFAULT_COUNT = 10;
const INVALID_COUNT = "ERR count should be greater than or equal to -1";

export const SLOWLOG = inGroup("server", {
  slowlog: {
    summary: "Inspects this node's slow requests.",
    since: "2.2.12",
    helpSince: "6.2.0",
  },
  "slowlog|get": {
    summary: "Returns the latest slow requests.",
    syntax: "[count]",
    since: "2.2.12",
    ...atNode(-2, get, ADMIN),
  },
  "slowlog|len": {
    summary: "Counts the recorded slow requests.",
    since: "2.2.12",
    ...atNode(2, (_, { server }) => integer(server.slowLog.requests().length), ADMIN),
  },
  "slowlog|reset": {
    summary: "Forgets the recorded slow requests.",
    since: "2.2.12",
    ...atNode(2, reset, ADMIN),
  },
});

function get([, , asked, ...others]: Args, { server, token }: Client): Reply {
  if (others.length > 0) throw badSubcommand(["SLOWLOG", "GET"]);
  const count = asked === undefined ? DEFAULT_COUNT : toCount(asked, INVALID_COUNT, -1);
  const requests = server.slowLog.requests();
  const shown = count === -1 ? requests : requests.slice(0, count);
  return array(shown.map((request) => entryOf(request, token)));
}

/** Keys that the token does not cover are only counted. */
function entryOf(request: SlowRequest, token: Client["token"]): Reply {
  const { id, at, totalMs, operation, keyCount, client, clientName } = request;
  const keys = request.keys.filter((key) => token === undefined || coversKey(token, key));
  const more = keyCount > keys.length ? [`... (${keyCount - keys.length} more arguments)`] : [];
  return array([
    integer(id),
    integer(Math.floor(Date.parse(at) / 1_000)),
    integer(Math.round(totalMs * 1_000)),
    array([...operation.split(" "), ...keys, ...more].map(keyBulk)),
    bulk(client),
    bulk(clientName),
  ]);
}

function reset(_: Args, { server }: Client): Reply {
  server.slowLog.reset();
  return OK;
}
