/** Follows the advice in `kvnode status` and error messages, in a group with TLS and tokens. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Credentials } from "../support/credentials.ts";
import { freePort } from "../support/free-port.ts";
import { GuardedNodes, logged, untilLogged } from "../support/guarded-nodes.ts";
import { type GroupNode, KVNODE_COMMAND, runKvnode } from "../support/kvnode-process.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/temporary-directory.ts";
import { waitUntil } from "../support/wait-until.ts";

const makeDirectory = temporaryDirectories(FAST_ROOT);
const credentials = new Credentials(makeDirectory());
const nodes = new GuardedNodes(credentials);
const env = { KVNODE_TOKEN: credentials.tokens.admin };
const shared = { ...credentials.env, FAILOVER_TIMEOUT: "1s", REPLICATION_TIMEOUT: "300ms" };
let leader: GroupNode;
let follower: GroupNode;

beforeAll(async () => {
  const own = () => ({ ...shared, WRITE_QUORUM: "0", DATA_DIR: makeDirectory() });
  [leader, follower] = await nodes.group(own);
});
afterAll(() => nodes[Symbol.asyncDispose]());

async function notesOf({ url }: GroupNode): Promise<string> {
  const args = ["status", "--node", url, "--ca", credentials.tls.TLS_CA];
  return (await runKvnode(args, { env })).stderr;
}

/** Runs the command at the end of the notes in a shell, exactly as printed. */
function follow(notes: string) {
  const [advised = "false"] = /(curl|kvnode promote) .*$/.exec(notes.trim()) ?? [];
  const line = advised.replace(/^kvnode/, '"$@"');
  return runKvnode(KVNODE_COMMAND, { command: ["sh", "-c", line, "sh"], env });
}

test("a node that adds itself to MEMBERS reports that it is not a member", async () => {
  const [last, first] = [freePort(), freePort()];
  const { MEMBERS } = leader.env;
  const outsiders = [
    nodes.start({ ...shared, PORT: `${last}`, MEMBERS: `${MEMBERS},127.0.0.1:${last}` }),
    nodes.start({ ...shared, PORT: `${first}`, MEMBERS: `127.0.0.1:${first},${MEMBERS}` }),
  ];
  for (const outsider of outsiders) {
    await untilLogged(outsider, "is not a member of the group");
    const notes = await notesOf(outsider);
    expect(notes).toContain("is not a member of the group");
    expect(notes).not.toContain("no leader");
    const { body } = await nodes.ask(outsider, "GET /kv/a", { as: "read" });
    expect(body.message).toContain("is not a member");
    outsider.kill("SIGKILL");
  }
  expect(logged(follower, "settings.differ")).toEqual([]);
});

test("the advice for a lost leader at quorum 0 is correct and works", async () => {
  leader.kill("SIGKILL");
  const refusal = async () =>
    (await nodes.ask(follower, "PUT /kv/a", { as: "write", body: { value: 1 } })).body.message;
  await waitUntil(async () => /Too few nodes .* start /.test(await refusal()), {
    what: "a refusal that names the missing node",
  });
  const notes = await notesOf(follower);
  expect(notes).toContain(`a safe election needs more nodes: start ${leader.url}.`);
  expect(await follow(notes)).toMatchObject({ code: 0 });
});

test.skipIf(Bun.which("curl") === null)("the warning about quorum 0 names a fix", async () => {
  const notes = (await notesOf(follower)).split("\n").find((line) => line.includes("quorum 0"));
  expect((await follow(notes ?? "")).stdout).toContain('"writeQuorum":1');
  expect(await notesOf(follower)).not.toContain("quorum 0");
});
