/** PUBLISH, SUBSCRIBE and their relatives; see ../../pubsub/DESIGN.md. */

import { compileGlob } from "#base/keyspace/glob.ts";
import { type TimeSlice, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { channelPrefixOf, SENTINEL_CHANNELS } from "../../pubsub/channels.ts";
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
import type { Client, Command, NamedCommand, NodeCommand } from "../../session/client.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import {
  countKnownPatterns,
  countKnownSubscribers,
  listKnownChannels,
  publishInScript,
} from "./script-pubsub.ts";

export const PUBSUB = inGroup("pubsub", {
  publish: {
    summary: "Sends a message to a channel's subscribers at all nodes.",
    syntax: "channel message",
    since: "2.0.0",
    fast: true,
    ...publishing("channel"),
  },
  spublish: {
    summary: "Sends a message to a shard channel's subscribers at all nodes.",
    syntax: "shardchannel message",
    since: "7.0.0",
    fast: true,
    shardChannels: [1, 1, 1],
    ...publishing("shard"),
  },
  subscribe: {
    summary: "Starts receiving the messages of channels.",
    syntax: "channel [channel ...]",
    since: "2.0.0",
    ...changing("subscribe", "channel"),
  },
  psubscribe: {
    summary: "Starts receiving from channels that match a glob.",
    syntax: "pattern [pattern ...]",
    since: "2.0.0",
    ...changing("subscribe", "pattern"),
  },
  ssubscribe: {
    summary: "Starts receiving the messages of shard channels.",
    syntax: "shardchannel [shardchannel ...]",
    since: "7.0.0",
    shardChannels: [1, -1, 1],
    ...changing("subscribe", "shard"),
  },
  unsubscribe: {
    summary: "Ends these channel subscriptions, or all.",
    syntax: "[channel [channel ...]]",
    since: "2.0.0",
    ...changing("unsubscribe", "channel"),
  },
  punsubscribe: {
    summary: "Ends these pattern subscriptions, or all.",
    syntax: "[pattern [pattern ...]]",
    since: "2.0.0",
    ...changing("unsubscribe", "pattern"),
  },
  sunsubscribe: {
    summary: "Ends these shard subscriptions, or all.",
    syntax: "[shardchannel [shardchannel ...]]",
    since: "7.0.0",
    shardChannels: [1, -1, 1],
    ...changing("unsubscribe", "shard"),
  },
  pubsub: {
    summary: "Reports on subscriptions.",
    since: "2.8.0",
    helpSince: "6.2.0",
    categories: [],
  },
  "pubsub|channels": {
    summary: "Names the channels that have subscribers.",
    syntax: "[pattern]",
    since: "2.8.0",
    ...listing("channel"),
  },
  "pubsub|shardchannels": {
    summary: "Names the shard channels that have subscribers.",
    syntax: "[pattern]",
    since: "7.0.0",
    ...listing("shard"),
  },
  "pubsub|numsub": {
    summary: "Counts each channel's subscribers.",
    syntax: "[channel [channel ...]]",
    since: "2.8.0",
    ...counting("channel"),
  },
  "pubsub|shardnumsub": {
    summary: "Counts each one's subscribers.",
    syntax: "[shardchannel [shardchannel ...]]",
    since: "7.0.0",
    ...counting("shard"),
  },
  "pubsub|numpat": {
    summary: "Counts the distinct patterns that have subscribers.",
    since: "2.8.0",
    ...asking(2, countPatterns, countKnownPatterns),
  },
});

/** Any token may subscribe to keyspace events, because each event's key is checked on delivery. */
const OF_KEYSPACE = /^__key(space|event)@/;

/** Throws unless the command may run in subscriber mode. */
export function checkWhileSubscribed(command: NamedCommand): void {
  if (command.kind === "node" && command.whileSubscribed) return;
  const name = command.typed.toLowerCase().replace(" ", "|");
  fail(
    `Can't execute '${name}': only (P|S)SUBSCRIBE / ` +
      "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
  );
}

function asking(
  arity: number,
  run: NodeCommand["run"],
  inScript: Required<NodeCommand>["inScript"],
): Command {
  return atNode(arity, run, { check: (_, { server }) => server.channels.check([]), inScript });
}

function listing(kind: ChannelKind): Command {
  return asking(
    -2,
    (args, client) => listChannels(args, client, kind),
    (args, script) => listKnownChannels(args, script, kind),
  );
}

function counting(kind: ChannelKind): Command {
  return asking(
    -2,
    (args, client) => countSubscribers(args, client, kind),
    (args, script) => countKnownSubscribers(args, script, kind),
  );
}

function publishing(kind: ChannelKind): Command {
  function check([, channel = ""]: Args, { server, token }: Client): void {
    server.channels.checkPublish(channel, token);
    const { isolation } = server.discovery;
    if (isolation === undefined) return;
    const why = isolation === "removed" ? "was removed from its group" : "reaches no other node";
    throw new ReplyError(`TRYAGAIN This node ${why}, so it can't publish; use another node.`);
  }

  /** Publishes a message. Delays the reply while another node falls behind, as backpressure. */
  function publish(
    [, channel = "", message = ""]: Args,
    { server }: Client,
  ): Reply | Promise<Reply> {
    const reply = integer(server.channels.publish(channel, message, kind));
    return server.peers.room()?.then(() => reply) ?? reply;
  }
  return atNode(3, publish, {
    needs: "write",
    check,
    publishes: true,
    inScript: (args, script) => publishInScript(args, script, kind),
  });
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
  // Each confirmation is queued at once, because messages may arrive between two time slices.
  function run(args: Args, client: Client) {
    const { mailbox } = client.toSubscriber();
    return inSlices(
      confirmations(args, client),
      (reply) => mailbox.confirm(reply),
      client.slice(UNSTOPPABLE),
    );
  }
  async function runInMulti(args: Args, client: Client) {
    // Check again, because an AUTH earlier in the transaction may have changed the token.
    check(args, client);
    client.toSubscriber().mailbox.holdMessages();
    const replies: Reply[] = [];
    const slice = client.slice(UNSTOPPABLE);
    const last = await inSlices(confirmations(args, client), (one) => replies.push(one), slice);
    return joinedInSlices([...replies, last], slice);
  }
  return atNode(verb === "subscribe" ? -2 : -1, run, {
    check,
    runInMulti,
    subscription: verb,
    whileSubscribed: true,
  });
}

/** Passes each reply to `take`, in time slices. Returns an error reply, or else an empty string. */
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
  const prefix = channelPrefixOf(token);
  const literal = literalOf(pattern ?? "");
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
  return integer(await census.patternCount(channelPrefixOf(client.token), client.whileOpen()));
}
