/**
 * Encodes the `hello` message. It has the same four strings in every release, so that any node can
 * be told why it is refused. Most of its fields are sent as tags around the `instance` string:
 *
 *   [calls~|topics~]INSTANCE[~B<build>][~C<cluster>][~D][~J][~P<priority>]~R2~L<level>~4~2
 *
 * A node ignores the tags that it does not know, and whatever follows the four strings. The
 * constant tags stay, because release 1.0.0-rc.3 refuses a `hello` without them.
 */

import type { Codec } from "#base/encoding/codec.ts";
import { LEADER_PRIORITY_DEFAULT } from "#base/keyspace/leader-priority.ts";
import type { HelloMessage, LinkPurpose } from "./messages.ts";

type TaggedFacts = Omit<HelloMessage, "type" | "cluster" | "node" | "address">;

const START = /^(?:(calls|topics)~)?([^~]*)/;
const BUILD_TAG = /~B(\d+)~/;
const CLUSTER_TAG = /~C([^~]+)~/;
const PRIORITY_TAG = /~P(\d+)~/;
const LEVEL_TAG = /~L(\d+)~4~2$/;

function toTaggedInstance(facts: TaggedFacts): string {
  return [
    facts.purpose === "replication" ? "" : `${facts.purpose}~`,
    facts.instance,
    facts.build === undefined ? "" : `~B${facts.build}`,
    facts.clusterId === undefined ? "" : `~C${facts.clusterId}`,
    facts.hasDisk ? "~D" : "",
    facts.asksToJoin ? "~J" : "",
    facts.leaderPriority === LEADER_PRIORITY_DEFAULT ? "" : `~P${facts.leaderPriority}`,
    `~R2~L${facts.featureLevelMax}~4~2`,
  ].join("");
}

/**
 * Parses the tags that `toTaggedInstance` adds to an instance ID. It never fails, so that the
 * handshake gets far enough to tell a node of any release why it is refused.
 */
function fromTaggedInstance(text: string): TaggedFacts {
  const [, purpose = "replication", instance = ""] = START.exec(text) ?? [];
  return {
    instance,
    purpose: purpose as LinkPurpose,
    build: BUILD_TAG.exec(text)?.[1],
    clusterId: CLUSTER_TAG.exec(text)?.[1],
    hasDisk: text.includes("~D~"),
    asksToJoin: text.includes("~J~"),
    leaderPriority: Number(PRIORITY_TAG.exec(text)?.[1] ?? LEADER_PRIORITY_DEFAULT),
    featureLevelMax: Number(LEVEL_TAG.exec(text)?.[1] ?? 0),
  };
}

export const HELLO_MESSAGE: Codec<HelloMessage> = {
  write(to, hello) {
    to.text(hello.cluster);
    to.text(toTaggedInstance(hello));
    to.text(hello.node);
    to.text(hello.address);
  },
  read(from) {
    const hello: HelloMessage = {
      type: "hello",
      cluster: from.name(),
      ...fromTaggedInstance(from.name()),
      node: from.name(),
      address: from.name(),
    };
    from.skip(from.left);
    return hello;
  },
};
