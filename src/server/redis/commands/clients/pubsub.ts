/** PUBLISH, SUBSCRIBE and their relatives; see ../../pubsub/DESIGN.md. */

import { compileGlob } from "#base/glob.ts";
import { type TimeSlice, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { prefixOf, SENTINEL_CHANNELS } from "../../pubsub/channels.ts";
import type { ChannelKind, Kind } from "../../pubsub/envelope.ts";
import { literalOf } from "../../pubsub/patterns.ts";
import { badSubcommand, errorReply } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  echoed,
  fail,
  integer,
  joinedInSlices,
  type Reply,
  ReplyError,
} from "../../resp/reply.ts";
import type { Client, Command, Commands, NamedCommand, NodeCommand } from "../../session/client.ts";
import { atNode } from "../toolkit/shapes.ts";

export const PUBSUB: Commands = {
  publish: publishing("channel"),
  spublish: publishing("shard"),
  subscribe: changing("subscribe", "channel"),
  psubscribe: changing("subscribe", "pattern"),
  ssubscribe: changing("subscribe", "shard"),
  unsubscribe: changing("unsubscribe", "channel"),
  punsubscribe: changing("unsubscribe", "pattern"),
  sunsubscribe: changing("unsubscribe", "shard"),
  "pubsub|channels": asking(-2, (args, client) => listChannels(args, client, "channel")),
  "pubsub|shardchannels": asking(-2, (args, client) => listChannels(args, client, "shard")),
  "pubsub|numsub": asking(-2, (args, client) => countSubscribers(args, client, "channel")),
  "pubsub|shardnumsub": asking(-2, (args, client) => countSubscribers(args, client, "shard")),
  "pubsub|numpat": asking(2, countPatterns),
};

/** Any token may subscribe to these, because each event is checked by its key. */
const OF_KEYSPACE = /^__key(space|event)@/;

const WHILE_SUBSCRIBED = /^([PS]?(UN)?SUBSCRIBE|PING|QUIT|RESET)$/;

/** Throws unless the command may run in subscriber mode. */
export function checkWhileSubscribed({ typed }: NamedCommand): void {
  if (WHILE_SUBSCRIBED.test(typed)) return;
  fail(
    `Can't execute '${typed.toLowerCase().replace(" ", "|")}': only (P|S)SUBSCRIBE / ` +
      "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
  );
}

function asking(arity: number, run: NodeCommand["run"]): Command {
  return atNode(arity, run, { check: (_, { server }) => server.channels.check([]) });
}

function publishing(kind: ChannelKind): Command {
  function check([, channel = ""]: Args, { server, token }: Client): void {
    server.channels.checkPublish(channel, token);
    const { isolation } = server.discovery;
    if (isolation === undefined) return;
    const why = isolation === "removed" ? "was removed from its group" : "reaches no other node";
    throw new ReplyError(`TRYAGAIN This node ${why}, so it can't publish; use another node.`);
  }

  /** While another node falls behind, the reply is delayed, and with it the next command. */
  function publish(
    [, channel = "", message = ""]: Args,
    { server }: Client,
  ): Reply | Promise<Reply> {
    const reply = integer(server.channels.publish(channel, message, kind));
    return server.peers.room()?.then(() => reply) ?? reply;
  }
  return atNode(3, publish, { needs: "write", check, publishes: true });
}

function changing(verb: "subscribe" | "unsubscribe", kind: Kind): Command {
  const check = (args: Args, { server, token }: Client) => {
    if (verb === "unsubscribe") return;
    for (const name of args.slice(1)) {
      const isOpen = kind === "pattern" || OF_KEYSPACE.test(name);
      if (!SENTINEL_CHANNELS.has(name)) server.channels.check([name], isOpen ? undefined : token);
    }
  };
  const confirmations = (args: Args, client: Client) =>
    client.toSubscriber()[verb](kind, args.slice(1));
  // Each confirmation is queued at once, because messages may arrive between two slices.
  function run(args: Args, client: Client) {
    const { mailbox } = client.toSubscriber();
    return inSlices(
      confirmations(args, client),
      (reply) => mailbox.confirm(reply),
      client.slice(UNSTOPPABLE),
    );
  }
  async function runInMulti(args: Args, client: Client) {
    // An AUTH earlier in the transaction may have changed the token.
    check(args, client);
    client.toSubscriber().mailbox.holdMessages();
    const replies: Reply[] = [];
    const slice = client.slice(UNSTOPPABLE);
    const last = await inSlices(confirmations(args, client), (one) => replies.push(one), slice);
    return joinedInSlices([...replies, last], slice);
  }
  return atNode(verb === "subscribe" ? -2 : -1, run, { check, runInMulti });
}

/** Passes each reply to `take`. Returns an error reply if there is one, and otherwise nothing. */
function inSlices(
  replies: Iterator<Reply, void>,
  take: (reply: Reply) => void,
  slice: TimeSlice,
): Reply | Promise<Reply> {
  try {
    for (let step = replies.next(); !step.done; step = replies.next()) {
      take(step.value);
      if (slice.over) return slice.next().then(() => inSlices(replies, take, slice));
    }
    return "";
  } catch (error) {
    return errorReply(error);
  }
}

async function listChannels(args: Args, client: Client, kind: ChannelKind): Promise<Reply> {
  const { server, token } = client;
  const signal = client.whileOpen();
  const [, , pattern] = args;
  if (args.length > 3) throw badSubcommand(args);
  server.channels.check([pattern ?? ""]);
  const [prefix, literal] = [prefixOf(token), literalOf(pattern ?? "")];
  const matches = compileGlob(pattern ?? "*");
  const start = literal.startsWith(prefix) ? literal : prefix;
  const names = await server.channels.census.names(kind, start, signal);
  const slice = client.slice(signal);
  const replies: Reply[] = [];
  for (const name of names) {
    // In Redis, not even `*` matches an empty name.
    if (name === "" ? !pattern : matches(name)) replies.push(echoed(name));
    if (slice.over) await slice.next();
  }
  return joinedInSlices([`*${replies.length}\r\n`, ...replies], slice);
}

async function countSubscribers(
  args: Args,
  { server, token }: Client,
  kind: ChannelKind,
): Promise<Reply> {
  const names = args.slice(2);
  server.channels.check(names, token);
  const counts = await server.channels.census.counts(names, kind);
  return array(names.flatMap((name, at) => [echoed(name), integer(counts[at] ?? 0)]));
}

async function countPatterns(_: Args, client: Client): Promise<Reply> {
  const { census } = client.server.channels;
  return integer(await census.patternCount(prefixOf(client.token), client.whileOpen()));
}
