/** How long writes stop if the leader of three dies while one follower is far behind. */
import { inPart } from "../runner/figures.ts";
import type { Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { ask } from "../systems/redis.ts";

const GROUP = { followers: 2, quorum: 1, resp: true, numbered: true, failoverTimeout: "2s" };
const FILL = { workload: "ttl-writes", connections: 10, pipeline: 50 } as const;

export async function measureLaggingFailover(session: Session, keys: number, onDisk: boolean) {
  const system = `three nodes ${onDisk ? "on disk" : "in memory"}`;
  console.error(`failover: ${system}`);
  await using nodes = await session.deploy(system, (at) =>
    startKvnode({ ...at, ...GROUP, onDisk }),
  );
  const { group, targets } = nodes;
  await group.upgraded();
  const { slot: leader } = await group.findLeader();
  // `connect` asks the first node for its status, so that one must not be paused.
  const [current = 0, lagging = 0] = group.running.filter((slot) => slot !== leader);
  const connect: typeof nodes.connect = async (point) => ({
    ...(await nodes.connect(point)),
    targets: targets.slice(leader, leader + 1),
  });
  const before = (await nodes.usage())[lagging]?.cpuSeconds ?? Number.NaN;
  group.pause(lagging);
  await session.fill({ system, deployment: { ...nodes, connect }, point: { ...FILL, keys } });

  const killedAtMs = performance.now();
  const figure = inPart(`failover with a follower ${count(keys)} keys behind`);
  const record = (name: string) => {
    const seconds = (performance.now() - killedAtMs) / 1000;
    session.results.figures.push(figure(`${name}, ${system}`, seconds, "s", { digits: 1 }));
  };
  await group.kill([leader]);
  group.resume(lagging);
  await group.findLeader();
  record("election");
  const write = () => ask(targets[current]?.port ?? 0, "SET", "probe", "1");
  await group.until("a write to succeed", () => write().then(Boolean, () => false));
  record("first write");
  const used = ((await nodes.usage()).at(-1)?.cpuSeconds ?? Number.NaN) - before;
  session.results.figures.push(figure(`follower, ${system}`, used, "s of CPU", { digits: 1 }));
}
