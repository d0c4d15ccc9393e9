/** Messages arrive at most once, and all of them arrive while every node is up. */
import assert from "node:assert/strict";
import { eventually } from "../eventually.ts";
import type { Context, Feature } from "../feature.ts";

export function pubsub({ redis, conditions }: Context): Feature {
  const underway = new Set<string>();
  const unexpected: string[] = [];
  const publisher = redis();
  const subscriber = redis({
    setup: ["SUBSCRIBE app/news"],
    publishers: publisher.machines,
    onPush([, , message]) {
      if (!underway.delete(`${message}`)) unexpected.push(`${message}`);
    },
  });
  return {
    async step(turn) {
      await subscriber.call("PING");
      underway.add(`${turn}`);
      await publisher.call("PUBLISH app/news", turn);
      await eventually(`message ${turn}`, () => {
        assert(!(conditions.isCalm && underway.has(`${turn}`)));
      });
    },
    async verify() {
      assert.deepEqual(unexpected, [], "messages arrived twice");
      publisher.machines.clear();
    },
  };
}
