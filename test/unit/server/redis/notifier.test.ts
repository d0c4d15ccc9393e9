import { expect, test } from "bun:test";
import { createBudgets } from "#base/memory/budgets.ts";
import type { TopicHandler } from "#core/contracts/interfaces/peers.ts";
import type { EventPosition } from "#core/engine/key-events.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { Notifier } from "#server/redis/pubsub/notifier.ts";

const OF_KEYS = ["__keyevent@0__:del", "*", "__key*", "?_key[s]pace@*", "*:del"];
const OTHERS = ["news", "news.*", "__key", "[ab]*"];

/** Nodes whose broadcasts arrive at once, unless the sender is cut off. */
function network() {
  const clock = new VirtualClock();
  const handlers = new Map<string, TopicHandler>();
  function join(name: string) {
    const seen = { keys: [] as string[], closed: [] as string[], log: [] as unknown[], cut: false };
    const clients = [...OF_KEYS, ...OTHERS].map((one) => {
      const [channel, pattern] = [new Set<string>(), new Set<string>()];
      (one.includes("*") ? pattern : channel).add(one);
      const controls = { kill: () => seen.closed.push(one) };
      return { subscriber: { names: { channel, pattern } }, controls };
    });
    const notifier = new Notifier({
      hearsAsReplica: () => false,
      peers: {
        count: 2,
        serve: (_, handler) => handlers.set(name, handler),
        broadcast(_, payload) {
          for (const [to, handle] of handlers) if (to !== name && !seen.cut) handle(payload, name);
        },
        room: () => undefined,
      },
      channels: { notify: (_, key) => seen.keys.push(key.trim()) > 0 },
      logger: { warn: (...line) => seen.log.push(line) },
      clients,
      clock,
      budgets: createBudgets({ pendingBytes: 2_000, maxValueBytes: 1 }, clock),
      notifyKeyspaceEvents: "Eg",
      storedFlags: () => undefined,
    });
    clock.every(1_000, () => notifier.check());
    const send = (key: string) => notifier.send([{ type: "g del", key: key.padEnd(1_000) }], "Eg");
    /** Returns the function that ends the leadership. */
    function lead(epoch: number, start: number, sequence: number) {
      const [startedAtMs, fixed] = [clock.nowMs(), { partition: 0, epoch, start, sequence }];
      let state: EventPosition["state"] = "on";
      const source = { position: () => ({ ...fixed, state, ageMs: clock.nowMs() - startedAtMs }) };
      notifier.opened(source);
      return (as: typeof state) => {
        state = as;
        notifier.closed(source);
      };
    }
    return Object.assign(seen, { send, lead });
  }
  return { clock, join, a: join("a"), b: join("b") };
}

test("events beyond PENDING_BYTES are dropped, which closes only their subscribers", async () => {
  const { clock, a, b } = network();
  a.lead(1, 0, 0);
  await clock.advance(10);
  for (const key of "abcde") a.send(key);
  await clock.advance(500);
  a.send("f");
  await clock.advance(10_000);
  expect(a.log).toContainEqual(["notifications.dropped", { count: 3 }]);
  for (const node of [a, b]) expect(node).toMatchObject({ keys: [..."abf"], closed: OF_KEYS });
});

test.each([
  ["a short break without events", 2_000, "", 0],
  ["a short break", 2_000, "k", 1],
  ["a break that lasts", 9_000, "", 2],
])("subscribers after %s", async (_, ms, keys, closings) => {
  const { clock, a, b } = network();
  a.lead(1, 0, 0);
  await clock.advance(1_000);
  a.cut = true;
  for (const key of keys) a.send(key);
  await clock.advance(ms);
  a.cut = false;
  await clock.advance(10_000);
  expect([a.closed.length, b.closed.length]).toEqual([0, closings * OF_KEYS.length]);
});

test.each([
  ["where its predecessor stopped", 7, []],
  ["with further writes", 8, OF_KEYS],
])("subscribers after a leader starts %s", async (_, start, closed) => {
  const { clock, join, a, b } = network();
  a.lead(1, 0, 7);
  await clock.advance(1_000);
  a.cut = true;
  const end = b.lead(2, start, 9);
  b.send("k");
  await clock.advance(10_000);
  const late = join("c");
  await clock.advance(10_000);
  end("off");
  await clock.advance(10_000);
  expect([b.closed, late.closed]).toEqual([closed, []]);
});
