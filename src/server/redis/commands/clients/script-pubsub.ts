/** Pub/sub in a script, which can't wait for other nodes and uses what they last reported. */

import { compileGlob } from "#base/keyspace/glob.ts";
import { channelPrefixOf, checkChannel } from "../../pubsub/channels.ts";
import type { ChannelKind, Kind } from "../../pubsub/envelope.ts";
import type { Args } from "../../resp/parser.ts";
import { array, echoed, integer, type Reply } from "../../resp/reply.ts";
import type { InScript } from "../../session/client.ts";

export function publishInScript(
  [, channel = "", message = ""]: Args,
  script: InScript,
  kind: ChannelKind,
): Reply {
  checkChannel(channel, script.token);
  script.server.channels.checkPublish(channel);
  return integer(script.publish(channel, message, kind));
}

export function listKnownChannels(args: Args, script: InScript, kind: ChannelKind): Reply {
  return array(subscribed(kind, args, script).map(echoed));
}

export function countKnownSubscribers(
  [, , ...names]: Args,
  { server, token }: InScript,
  kind: ChannelKind,
): Reply {
  for (const name of names) checkChannel(name, token);
  const { local, others } = server.channels;
  const countOf = (name: string) =>
    (local[kind].get(name)?.size ?? 0) + others.subscribers.count(kind, name);
  return array(names.flatMap((name) => [echoed(name), integer(countOf(name))]));
}

export function countKnownPatterns(args: Args, script: InScript): Reply {
  if (script.token?.prefix) return integer(subscribed("pattern", args, script).length);
  return integer(namesOf("pattern", script).size);
}

function namesOf(kind: Kind, script: InScript): Set<string> {
  const { local, others } = script.server.channels;
  const names = new Set(local[kind].keys());
  for (const name of others.subscribers.names(kind)) {
    script.checkTime();
    names.add(name);
  }
  return names;
}

function subscribed(kind: Kind, [, , pattern = "*"]: Args, script: InScript): string[] {
  const { channels } = script.server;
  channels.check([pattern]);
  const prefix = channelPrefixOf(script.token);
  const matches = compileGlob(pattern);
  return [...namesOf(kind, script)].filter((name) => {
    script.checkTime();
    return name.startsWith(prefix) && matches(name);
  });
}
