/** Follows the advice in `kvnode status` and error messages, in a group with TLS and tokens. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { logged, memberSettings, Nodes } from "../support/processes/nodes.ts";
import { runShell } from "../support/processes/shell.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const makeDirectory = temporaryDirectories(FAST_ROOT);
const credentials = new Credentials(makeDirectory());
const nodes = new Nodes(credentials);
const env = { KVNODE_TOKEN: credentials.tokens.admin };
const shared = { ...credentials.env, FAILOVER_TIMEOUT: "1s", REPLICATION_TIMEOUT: "300ms" };
let leader: GroupNode;
let follower: GroupNode;
let third: GroupNode;

beforeAll(async () => {
  const own = () => ({ ...shared, WRITE_QUORUM: "0", DATA_DIR: makeDirectory() });
  [leader, follower, third] = await nodes.group(own);
});
afterAll(() => nodes[Symbol.asyncDispose]());

function status({ url }: GroupNode, ...flags: string[]) {
  return runKvnode(["status", "--node", url, "--ca", credentials.tls.TLS_CA, ...flags], { env });
}

async function notesOf(node: GroupNode): Promise<string> {
  return (await status(node)).stderr;
}

/** Runs the commands of the notes in a shell, exactly as printed. */
function follow(notes: string) {
  return runShell(notes.match(/^ {2}kvnode .*$/gm)?.join("\n") ?? "false", { env });
}

async function writeTo(node: GroupNode) {
  return nodes.ask(node, "PUT /kv/a", { as: "write", body: { value: 1 } });
}

test("a node that adds itself to MEMBERS reports that it is not a member", async () => {
  const [last, first] = [freePort(), freePort()];
  const { MEMBERS } = leader.env;
  const outsiders = [
    nodes.start({ ...shared, PORT: `${last}`, MEMBERS: `${MEMBERS},127.0.0.1:${last}` }),
    nodes.start({ ...shared, PORT: `${first}`, MEMBERS: `127.0.0.1:${first},${MEMBERS}` }),
  ];
  for (const outsider of outsiders) {
    await outsider.untilPrinted("is not a member of the group");
    const notes = await notesOf(outsider);
    expect(notes).toContain("is not a member of the group");
    expect(notes).not.toContain("no leader");
    expect(notes).toContain(`\n  kvnode member add ${outsider.url} --node ${leader.url} --ca `);
    const { body } = await nodes.ask(outsider, "GET /kv/a", { as: "read" });
    expect(body.message).toContain("is not a member");
    outsider.kill("SIGKILL");
  }
  expect(logged(follower, "settings.differ")).toEqual([]);
});

test("a member with another peer secret is diagnosed at both ends", async () => {
  const pair = memberSettings(2).map((place, index) => {
    return nodes.start({ ...shared, ...place, PEER_SECRET: `secret${index}` });
  });
  for (const node of pair) {
    const isNamed = async () => /no PEER_SECRET in common/.test(await notesOf(node));
    await waitUntil(isNamed, { what: "the status to name the secret" });
    expect(await notesOf(node)).not.toMatch(/member add|promote/);
  }
  for (const node of pair) node.kill("SIGKILL");
});

test("the advice for a lost leader at quorum 0 is correct and works", async () => {
  leader.kill("SIGKILL");
  const refusal = async () => (await writeTo(follower)).body.message;
  await waitUntil(async () => /Too few nodes .* start /.test(await refusal()));
  const { stdout, stderr: notes } = await status(follower);
  expect(stdout).toMatch(/^node1 +\S+ +leader +\d+ +unreachable$/m);
  expect(notes).toContain(`a safe election needs more nodes: start ${leader.url}.`);
  expect(notes).toContain("need a token with the role admin");
  expect(await follow(notes)).toMatchObject({ code: 0 });
  await nodes.ready(follower, third);
});

test("the warning about quorum 0 names a fix", async () => {
  expect((await follow(await notesOf(follower))).stdout).toBe("Writes now need 1 follower.\n");
  expect(await notesOf(follower)).not.toContain("quorum 0");
});

test("the last of three nodes accepts writes after the advised commands", async () => {
  follower.kill("SIGKILL");
  const hasNoLeader = async () => /Too few nodes/.test((await writeTo(third)).body.message);
  await waitUntil(hasNoLeader, { what: "the last node to be without a leader" });
  const { notes } = JSON.parse((await status(third, "--json")).stdout);
  const [promote, lower] = notes.at(-1).commands;
  expect([promote, lower]).toEqual([
    expect.stringMatching(/^kvnode promote .* --force-unclean$/),
    expect.stringMatching(/^kvnode quorum 0 .* --force$/),
  ]);
  const unforced = await runShell(`${promote}\n${lower.replace(/ --force$/, "")}`, { env });
  expect(unforced.code).toBe(1);
  expect(await follow(await notesOf(third))).toMatchObject({ code: 0 });
  expect((await writeTo(third)).status).toBe(200);
  // Raising the quorum again would stop writes.
  expect(await notesOf(third)).not.toContain("kvnode quorum");
});
