/** A command that needs the other nodes waits while its node is joining. */
import { expect, test } from "bun:test";
import { refusal } from "#base/errors.ts";
import { JOINING } from "#core/contracts/interfaces/peers.ts";
import { hold, isEarly } from "#server/redis/dispatch/hold.ts";
import { Parser } from "#server/redis/resp/parser.ts";
import type { Client } from "#server/redis/session/client.ts";
import { VirtualWorld } from "../../../support/in-process/virtual-world.ts";

const TIMEOUT_MS = 1_000;

function holdCommand() {
  const { clock } = new VirtualWorld(10_000);
  const peers = { isJoining: true };
  const server = { peers, clock, requestTimeoutMs: TIMEOUT_MS };
  const client = { server } as unknown as Client;
  const counts = { commands: 1 };
  const following = new Parser({
    refuseSize: () => undefined,
    hasRoom: () => true,
    storesNext: () => false,
    counts,
  });
  const reply = hold({ args: ["PUBLISH"], error: JOINING, following }, client);
  return { clock, peers, client, following, reply };
}

test("only the error of a joining node is early, and only while the node is joining", () => {
  const { peers, client } = holdCommand();
  expect([isEarly(JOINING, client), isEarly(refusal("too_large", ""), client)]).toEqual([
    true,
    false,
  ]);
  peers.isJoining = false;
  expect(isEarly(JOINING, client)).toBe(false);
});

test("a held command is put back once the node has joined", async () => {
  const { clock, peers, following, reply } = holdCommand();
  await clock.advance(TIMEOUT_MS / 2);
  expect(following.peek()).toBeUndefined();
  peers.isJoining = false;
  await clock.advance(TIMEOUT_MS / 4);
  expect([await reply, following.peek()]).toEqual(["", ["PUBLISH"]]);
});

test("a held command is refused at its deadline", async () => {
  const { clock, following, reply } = holdCommand();
  await clock.advance(2 * TIMEOUT_MS);
  expect(String(await reply)).toBe(
    `-LOADING Redis is loading the dataset in memory. ${JOINING.message}\r\n`,
  );
  expect(following.peek()).toBeUndefined();
});
