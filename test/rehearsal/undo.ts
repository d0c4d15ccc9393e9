/** undo.md. A deploy spoils some of the loaded keys, while the application goes on. */
import assert from "node:assert/strict";
import { OK } from "../redis/wire.ts";
import { keysOf, openAsAdmin } from "./bulk-data.ts";
import type { Deployment } from "./deployment.ts";
import { HANG_MS } from "./size.ts";

export async function undoBadDeploy(deployment: Deployment): Promise<void> {
  if (deployment.kind === "cluster") return;
  const nodes = `--node ${deployment.machines.map(({ url }) => url)}`;
  const writer = deployment.begin(`backup --follow archive ${nodes}`);
  await using _ = { [Symbol.asyncDispose]: async () => void (await writer.stop("SIGKILL")) };
  await writer.untilPrinted("Following the changes", HANG_MS);
  const status = async () =>
    JSON.parse((await deployment.begin("backup --status archive --json").finished).stdout);
  const { oldest } = await status();

  using wire = await openAsAdmin(deployment, await deployment.leader());
  const keys = keysOf(0, deployment.size.keys);
  const good = await wire.ask(["MGET", ...keys]);
  assert.equal(await wire.ask(["MSET", ...keys.flatMap((key) => [key, "0"])]), OK);
  const spoiledAtMs = Date.now();
  const hasCaughtUp = async () => Date.parse((await status()).newest) > spoiledAtMs;
  await writer.until(hasCaughtUp, { what: "the archive", timeoutMs: HANG_MS });

  const window = `--from ${oldest} --to latest --prefix bulk/`;
  await deployment.kvnode(`undo archive ${window} --apply ${nodes}`);
  assert.equal(await wire.ask(["MGET", ...keys]), good);
  assert.equal((await writer.stop()).code, 0);
  await deployment.kvnode("restore --verify archive");
}
