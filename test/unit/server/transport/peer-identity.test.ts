import { expect, test } from "bun:test";
import { connectTo } from "#base/net/dial.ts";
import { type Occupant, PeerIdentity } from "#server/transport/peer-identity.ts";

const DIALED = "http://db2:5000";
const STRANGER = { address: "http://test2:5000", groupId: "other", instance: "new" };

/** The peer answers at this path, and with 404 at any other. */
function serve(path: string, answer: unknown) {
  return Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: ({ url }) =>
      Response.json(answer, { status: URL.parse(url)?.pathname === path ? 200 : 404 }),
  });
}

function identityIn(groupId: string | undefined) {
  const identity = new PeerIdentity(() => "http://db1:5000");
  identity.source = { groupId: () => groupId, instanceAt: () => groupId && "known" };
  return identity;
}

async function recognizes(path: string, answer: unknown, groupId: string | undefined) {
  await using server = serve(path, answer);
  const identity = identityIn(groupId);
  const socket = await connectTo(server.url.origin, new AbortController().signal);
  return await identity.recognizes(DIALED, socket).finally(() => socket.destroy());
}

test.each([
  ["the same process", true, "/peer", { ...STRANGER, instance: "known" }],
  ["a node of this group", true, "/peer", { ...STRANGER, groupId: "own" }],
  ["a node that advertises the dialed address", true, "/peer", { address: DIALED }],
  ["a node of another group", false, "/peer", STRANGER],
  ["a node with TLS and that address", true, "/peer", { address: "https://db2:5000" }],
  ["a program without that path", false, "/other", { groupId: "own" }],
  ["another program", false, "/peer", "hello"],
])("%s is recognized: %p", async (_, isRecognized, path, answer) => {
  expect(await recognizes(path, answer, "own")).toBe(isRecognized);
});

test("two nodes without a group do not recognize each other by that", async () => {
  expect(await recognizes("/peer", { address: STRANGER.address }, undefined)).toBe(false);
});

const EXPECTED = { ip: "127.0.0.1", instance: "known" };

test.each<[string, Occupant, object]>([
  ["the expected process", "same", { instance: "known", groupId: "own" }],
  ["that process without a group", "same", { instance: "known" }],
  ["that process in another group", "stranger", { instance: "known", groupId: "other" }],
  ["a new process with the address", "namesake", { instance: "new", groupId: "own" }],
  ["another member", "stranger", { ...STRANGER, groupId: "own" }],
])("%s counts as: %s", async (_, occupant, answer) => {
  const peer = {};
  await using server = serve("/peer", peer);
  const address = `http://db2:${server.port}`;
  Object.assign(peer, { address }, answer);
  expect(await identityIn("own").occupantAt(address, EXPECTED)).toBe(occupant);
});

test("a port that accepts and stays silent counts as nobody", async () => {
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
  expect(await identityIn("own").occupantAt(`http://db2:${server.port}`, EXPECTED)).toBe("nobody");
});
