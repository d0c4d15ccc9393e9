/** The open loop, and `bench:latency` as a user runs it, with the least data. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { parse } from "csv-parse/sync";
import { SCENES } from "../../bench/latency/scenes.ts";
import { OpenLoop } from "../../bench/load/open-loop.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const ROOT = join(import.meta.dir, "../..");
const IS_LINUX = process.platform === "linux";

test.if(IS_LINUX)("a stall counts for every request that falls due during it", async () => {
  const stallMs = 300;
  let requests = 0;
  const data = async (socket: Bun.Socket) => {
    if (requests++ === 0) await Bun.sleep(stallMs);
    socket.write("+OK\r\n");
  };
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
  using driver = new OpenLoop();
  const { latency, unanswered } = await driver.run({
    ...{ target: { hostname: "127.0.0.1", port: server.port }, protocol: { replicas: 0 } },
    ...{ perSecond: 1_000, seconds: 0.1, connections: 1, keys: 10, probed: [] },
  });
  expect([requests, latency.count, unanswered]).toEqual([100, 100, 0]);
  // The last request was due after 100 ms. A closed loop would report one slow request.
  expect(latency.min).toBeGreaterThan(stallMs - 110);
});

test.if(IS_LINUX && has("redis-server"))(
  "bench:latency runs every scene, and compares it with Redis and with no disturbance",
  async () => {
    const out = makeDirectory();
    const args = "--quick --keys 2000 --group-rate 100 --setups three-disk".split(" ");
    await Bun.$`${process.execPath} bench/main.ts latency ${args} --out ${out}`.cwd(ROOT).quiet();
    const csv = await Bun.file(join(out, "latency.csv")).text();
    const rows = parse<Record<string, string>>(csv, { columns: true });
    const own = rows.filter(({ system }) => system === "kvnode");
    const lacking = (column: string) => own.filter((row) => !row[column]).map(({ scene }) => scene);
    expect(own.map(({ scene }) => scene)).toEqual(Object.keys(SCENES));
    expect(lacking("median_to_undisturbed")).toEqual(["undisturbed"]);
    expect(lacking("p99_to_redis")).toEqual(["check"]);
    expect(await Bun.file(join(out, "latency.png")).exists()).toBe(true);
  },
  300_000,
);
