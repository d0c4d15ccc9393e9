/** Bank transfers on real nodes, with network delay, a paused follower and a killed leader. */
import { expect, test } from "bun:test";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { connect } from "#tools/client/connect.ts";
import { ACCOUNTS, BALANCE, Ledger, TOTAL, transfer } from "../support/data/bank.ts";
import { call } from "../support/http/call.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { processFleet } from "../support/processes/process-fleet.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const fleet = processFleet();
const statusOf = async (url: string): Promise<StatusAnswer> =>
  (await call("GET", `${url}/status?data=false`)).body;

/** Follows the output of `kvnode watch` as a script would. */
function ledgerOf(output: string): Ledger {
  const ledger = new Ledger();
  let changes: { key: string; value: number }[] = [];
  ledger.caughtUp = true;
  for (const line of output.split("\n").slice(0, -1)) {
    const { event, key, value, more } = JSON.parse(line);
    if (key !== undefined) changes.push({ key, value });
    if (more) continue;
    ledger.take(event, changes);
    changes = [];
  }
  return ledger;
}

test("outside gaps, watchers of bank transfers always see the same total", async () => {
  const env = { FAILOVER_TIMEOUT: "1s", MIN_DELAY: "0ms", MAX_DELAY: "10ms" };
  const nodes = await fleet.startThree(["group", "memory"], env);
  const urls = nodes.map(({ url }) => url);
  const leader = await fleet.nodes.leaderAmong(nodes);
  const [paused, other] = nodes.filter((node) => node !== leader);
  const kv = connect([other!.url, leader.url]);
  await kv.batch({ do: ACCOUNTS.map((put) => ({ put, value: BALANCE })) });

  const end = new AbortController();
  const ledgers = nodes.map(() => new Ledger());
  await untilReplicated(nodes);
  const watching = nodes.map(async ({ url }, at) => {
    for await (const { type, changes } of connect([url, ...urls]).watch({ signal: end.signal })) {
      ledgers[at]!.take(type, changes);
    }
  });
  const cli = startKvnode(["watch", "--state", "--node", paused!.url]);
  await waitUntil(() => cli.stdout() !== "" && ledgers.every(({ caughtUp }) => caughtUp));

  let transfers = 0;
  const move = async (count: number) => {
    for (let left = count; left > 0; left--) {
      await kv.batch({ do: transfer(transfers++).map(({ key, by }) => ({ add: key, by })) });
    }
  };
  const moveMany = () => Promise.all([move(15), move(15), move(15), move(15)]);
  await moveMany();
  paused!.kill("SIGSTOP");
  await waitUntil(async () => (await statusOf(leader.url)).followers.some((f) => !f.connected));
  await move(3);
  paused!.kill("SIGCONT");
  await moveMany();
  const during = moveMany();
  leader.kill("SIGKILL");
  await during;

  const expected = new Map(ACCOUNTS.map((key) => [key, BALANCE]));
  for (let n = 0; n < transfers; n++) {
    for (const { key, by } of transfer(n)) expected.set(key, expected.get(key)! + by);
  }
  const all = () => [...ledgers, ledgerOf(cli.stdout())];
  await waitUntil(
    () => all().every(({ caughtUp, balances }) => caughtUp && Bun.deepEquals(balances, expected)),
    { what: "all watchers to hold the final balances" },
  );
  for (const { totals, gaps } of all()) {
    expect([...totals]).toEqual([TOTAL]);
    expect(gaps).toBeGreaterThan(0);
  }
  end.abort();
  await Promise.all(watching);
  for (const each of [cli, ...nodes]) each.kill("SIGKILL");
});
