/** `npm run bench:remote`: measures what a distant read-only member costs writers. */
import { join } from "node:path";
import type { MemberList } from "#core/contracts/api/members.ts";
import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { DelayingProxy } from "../cluster/delaying-proxy.ts";
import { Processes } from "../cluster/processes.ts";
import { common, flag, integer } from "../runner/options.ts";
import { defineSuite, ratioFigure } from "../runner/report.ts";
import type { Case } from "../runner/session.ts";
import type { DeployOptions } from "../systems/deployment.ts";
import { startKvnode } from "../systems/kvnode.ts";

const [NONE, NEAR, FAR] = ["no replica", "near replica", "far replica"];

export const remote = defineSuite({
  command: "bench:remote",
  about:
    "Measures the writes of a three-node group without a read-only member, with one behind a " +
    "proxy, and with the same one while the proxy delays its traffic. Takes about 90 seconds.",
  options: {
    delay: integer("--delay <ms>", "delay in each direction", [1, 500], [40]),
    rounds: common.rounds("rounds per case", 8, 2),
    seconds: common.seconds("duration of each load", 1, 1),
    warmUpSeconds: common.warmUpSeconds("load before the first round", 8, 2),
    quick: flag("--quick", "use fewer rounds"),
    out: common.out("output directory", "bench/out/remote"),
  },
  async measure(session, options) {
    const start = (deploy: DeployOptions) => startKvnode({ ...deploy, followers: 2, quorum: 1 });
    await using plain = await session.deploy("without a replica", start);
    await using extended = await session.deploy("with a replica", start);
    const [port = 0] = freePorts(1);
    using proxy = new DelayingProxy();
    const address = `http://${HOST}:${proxy.open(port)}`;
    await using replica = new Processes(join(session.bench.logDirectory, "replica"));
    replica.startNode("replica", { ROLE: "follower", PORT: String(port), ADDRESS: address });
    const members = `${extended.group.leader}/members`;
    const add = { method: "POST", body: JSON.stringify({ address, readOnly: true }) };
    await replica.until("the replica to be added", async () => (await fetch(members, add)).ok);

    // A replica that has dropped out would cost nothing, so each load starts and ends with a check.
    const untilCurrent = async () => {
      await replica.until("the replica to have every write", async () => {
        const list = (await (await fetch(members)).json()) as MemberList;
        return list.members.every(({ state, lagEntries }) => state === "up" && lagEntries === 0);
      });
    };
    const delayed = (delayMs: number) => async () => {
      proxy.delayMs = delayMs;
      await untilCurrent();
      return { [Symbol.asyncDispose]: untilCurrent };
    };
    const cases = [1, 20].flatMap((connections): Case[] => {
      const point = { workload: "writes", connections } as const;
      const replicated = { point, deployment: extended };
      return [
        { point, deployment: plain, system: NONE },
        { ...replicated, system: NEAR, baseline: NONE, setUp: delayed(0) },
        { ...replicated, system: FAR, baseline: NEAR, setUp: delayed(options.delay) },
      ];
    });
    await session.rounds("remote", cases, options);
  },
  analyze: (series) => ({
    figures: series.flatMap((each) => [
      ...ratioFigure(each, "perSecond"),
      ...ratioFigure(each, "p50Ms"),
      ...ratioFigure(each, "leaderMicros"),
    ]),
  }),
});
