/** A request that needs a feature level waits while the level may be about to rise. */
import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { LEVEL_PENDING } from "#core/contracts/protocol/protocol.ts";
import { hold, isEarly } from "#server/redis/dispatch/level-wait.ts";
import { Parser } from "#server/redis/resp/parser.ts";
import type { Client } from "#server/redis/session/client.ts";
import { VirtualWorld } from "../../../support/in-process/virtual-world.ts";
import { ViewLeader } from "../../core/engine/view-leader.ts";

const TIMEOUT_MS = 1_000;
const error = refusal("upgrade_first", "Upgrade the remaining nodes.");

function holdCommand() {
  const { clock } = new VirtualWorld(10_000);
  const peers = { isLevelPending: true, isJoining: false };
  const server = { peers, clock, counts: { commands: 1 }, requestTimeoutMs: TIMEOUT_MS };
  const client = { server } as unknown as Client;
  const following = new Parser(() => undefined);
  const reply = hold({ args: ["FCALL"], error, following }, client);
  return { clock, peers, client, following, reply };
}

test("only upgrade_first is early, and only while the level is pending", () => {
  const { peers, client } = holdCommand();
  expect([isEarly(error, client), isEarly(refusal("too_large", ""), client)]).toEqual([
    true,
    false,
  ]);
  peers.isLevelPending = false;
  expect(isEarly(error, client)).toBe(false);
});

test("a held command is put back once the level is known", async () => {
  const { clock, peers, following, reply } = holdCommand();
  await clock.advance(TIMEOUT_MS / 2);
  expect(following.peek()).toBeUndefined();
  peers.isLevelPending = false;
  await clock.advance(TIMEOUT_MS / 4);
  expect([await reply, following.peek()]).toEqual(["", ["FCALL"]]);
});

test("a held command is refused at its deadline", async () => {
  const { clock, following, reply } = holdCommand();
  await clock.advance(2 * TIMEOUT_MS);
  expect(String(await reply)).toBe(
    `-LOADING Redis is loading the dataset in memory. ${LEVEL_PENDING.message}\r\n`,
  );
  expect(following.peek()).toBeUndefined();
});

test("while its level is pending, a leader replaces upgrade_first", async () => {
  const leader = new ViewLeader();
  const run = () =>
    leader.run("k", () => {
      throw error;
    });
  await expect(run()).rejects.toBe(error);
  Object.assign(leader, { levelPending: LEVEL_PENDING });
  await expect(run()).rejects.toBe(LEVEL_PENDING);
});
