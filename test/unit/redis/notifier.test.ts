import { expect, test } from "bun:test";
import { Notifier } from "../../../src/redis/pubsub/notifier.ts";
import { waitUntil } from "../../support/wait-until.ts";

test("events beyond PENDING_BYTES are dropped and logged, and later ones are sent", async () => {
  const sent: string[] = [];
  const logged: unknown[] = [];
  const notifier = new Notifier({
    peers: { serve() {}, broadcast() {}, room: () => undefined },
    channels: { notify: (_, key) => sent.push(key.trim()) },
    logger: { warn: (...line) => logged.push(line) },
    pendingBytes: 2_000,
    notifyKeyspaceEvents: undefined,
    storedFlags: () => undefined,
  });
  const send = (key: string) => notifier.send([{ type: "g del", key: key.padEnd(1_000) }], "Eg");
  for (const key of "abcde") send(key);
  await waitUntil(() => logged.length > 0, { what: "the warning" });
  send("f");
  await waitUntil(() => sent.includes("f"), { what: "the last event" });
  expect(sent).toEqual(["a", "b", "f"]);
  expect(logged).toEqual([["notifications.dropped", { count: 3 }]]);
});
