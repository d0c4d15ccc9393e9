/** The warning of a node that is missing from its own MEMBERS. */
import { afterAll, expect, test } from "bun:test";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories(FAST_ROOT);
const nodes = new Nodes(new Credentials(makeDirectory()));
afterAll(() => nodes[Symbol.asyncDispose]());

const local = (port: number) => `127.0.0.1:${port}`;
/** Another spelling of the same address, which the settings do not recognize as such. */
const mapped = (port: number) => `[::ffff:7f00:1]:${port}`;

function start(port: number, members: readonly string[], env = {}) {
  return nodes.start({ PORT: `${port}`, MEMBERS: members.join(), FAILOVER_TIMEOUT: "1s", ...env });
}

test("only an empty node that can't take its place in MEMBERS warns", async () => {
  const [down, before, after] = [freePort(), freePort(), freePort()];
  const [second, last, first] = [freePort(), freePort(), freePort()];
  const disk = { DATA_DIR: makeDirectory() };
  const peer = freePort();
  const pair = [local(before), local(peer)];
  const founders = [start(before, pair, disk), start(peer, pair)];
  await nodes.leaderAmong(founders);
  await nodes.ask(founders[0]!, "PUT /kv/a", { body: { value: 1 } });
  await Promise.all(founders.map((node) => node.stop()));

  const moved = start(after, pair, disk);
  const respelled = start(second, [local(down), mapped(second)]);
  const joining = start(last, [local(down), local(last)]);
  const quiet = [moved, respelled, joining];
  // They start first, so their check is over when the others have warned.
  for (const node of quiet) await node.untilPrinted("node.started");
  const missing = start(freePort(), [local(down)]);
  const misnamed = start(first, [mapped(first), local(down)]);

  await missing.untilPrinted("or add it to the end of MEMBERS");
  await misnamed.untilPrinted(`will not create the group: set ADDRESS to http://${mapped(first)}`);
  expect(logged(missing, "member.unlisted")).toHaveLength(1);
  expect(quiet.flatMap((node) => logged(node, "member.unlisted"))).toEqual([]);
});
