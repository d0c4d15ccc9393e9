/** `kvnode member remove --all-except` in the races that real nodes can't be held in. */
import { expect, onTestFinished, spyOn, test } from "bun:test";
import type { CommandError } from "#base/process/exit-code.ts";
import { lookingForLeader } from "#core/replication/election/refusals.ts";
import { removeAllExcept } from "#tools/cli/member/all-except.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

/** Returns a refusal, or undefined to let the removal succeed. It may change the members. */
type OnRemoval = (members: Map<string, object>, attempt: number) => object | undefined;

/** The members are paths of one server, so that a retry at any of them stays there. */
async function keepFirst(initial: Record<string, object>, onRemoval: OnRemoval = () => undefined) {
  const members = new Map(Object.entries(initial));
  const attempts: string[] = [];
  // Only requests advance the time, because unrelated timers of this process also read the clock.
  let nowMs = 0;
  const server = serveLocally(({ method, url }) => {
    nowMs += 3_000;
    if (method === "DELETE") {
      const name = url.split("%2F").at(-1) as string;
      const refusal = onRemoval(members, attempts.push(name));
      if (refusal) return Response.json(refusal, { status: 409 });
      members.delete(name);
    }
    const listed = [...members].map(([name, fields]) => {
      const address = `${new URL(url).origin}/${name}`;
      return { name, address, role: "voter", state: "up", leaving: false, ...fields };
    });
    const changing = listed.find(({ role, leaving }) => leaving || role === "learner");
    const quorum = { writeQuorum: 1, defaultQuorum: true };
    return Response.json({ members: listed, changing: changing?.address ?? null, ...quorum });
  });
  onTestFinished(() => server.stop(true));
  using _clock = spyOn(performance, "now").mockImplementation(() => nowMs);
  using stdout = spyOn(process.stdout, "write").mockReturnValue(true);
  using _stderr = spyOn(process.stderr, "write").mockReturnValue(true);
  const { origin } = server.url;
  const options = { node: [origin], timeout: 30_000, json: true };
  const code = await removeAllExcept([`${origin}/kept`], options).then(
    () => 0,
    (error: CommandError) => error.exitCode,
  );
  return { code, attempts, lines: stdout.mock.calls.length };
}

const BLOCKED = { error: "not_enough_replicas", missing: ["kept"] };

test("an interrupted removal is completed before any other begins", async () => {
  const members = { kept: {}, a: { role: "leader", leaving: true }, b: { state: "down" } };
  expect(await keepFirst(members)).toMatchObject({ code: 0, attempts: ["a", "b"] });
});

test("a member that catches up goes between those that are down and up", async () => {
  const members = { kept: {}, a: { state: "down" }, b: { state: "catching up" }, c: {} };
  expect(await keepFirst(members)).toMatchObject({ code: 0, attempts: ["a", "b", "c"] });
});

test("a learner that joins in the meantime is canceled", async () => {
  const join: OnRemoval = (members, attempt) => {
    if (attempt > 1) return undefined;
    members.set("late", { role: "learner" });
    return { error: "change_in_progress" };
  };
  const ended = await keepFirst({ kept: {}, a: {} }, join);
  expect(ended).toEqual({ code: 0, attempts: ["a", "late", "a"], lines: 1 });
});

test("the removals stop when a listed member begins to leave", async () => {
  const leave: OnRemoval = (members) => void members.set("kept", { leaving: true });
  const ended = await keepFirst({ kept: {}, a: {}, b: {} }, leave);
  expect(ended).toMatchObject({ code: 1, attempts: ["b"] });
});

test("a removal is repeated if it reaches a node that is looking for the leader", async () => {
  const { code, details } = lookingForLeader(1);
  const look: OnRemoval = (_, attempt) => (attempt < 2 ? { error: code, ...details } : undefined);
  const ended = await keepFirst({ kept: {}, a: {} }, look);
  expect(ended).toEqual({ code: 0, attempts: ["a", "a"], lines: 1 });
});

test("a missing member is awaited until the timeout, and only then reported", async () => {
  const members = { kept: {}, a: {} };
  const passing = await keepFirst(members, (_, attempt) => (attempt < 3 ? BLOCKED : undefined));
  expect(passing).toEqual({ code: 0, attempts: ["a", "a", "a"], lines: 1 });
  expect(await keepFirst(members, () => BLOCKED)).toMatchObject({ code: 1, lines: 1 });
});
