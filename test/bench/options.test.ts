/** The options of the benchmarks, which all go through one parser. */
import { expect, test } from "bun:test";
import { backup } from "../../bench/backup/backup.ts";
import { growth } from "../../bench/growth/growth.ts";
import { guard, parsePoints } from "../../bench/guard/guard.ts";
import { latency } from "../../bench/latency/latency.ts";
import { partitioned } from "../../bench/partitioned/partitioned.ts";
import { peers } from "../../bench/peers/peers.ts";
import { quorum } from "../../bench/quorum/quorum.ts";
import { soak } from "../../bench/soak/soak.ts";

const BENCHMARKS = { growth, guard, latency, partitioned, peers, quorum, soak };

test.each([
  ["quorum", "--writes 0", "--writes"],
  ["quorum", "--writes 2.5", "must be a whole number from 1"],
  ["quorum", "--writes", "argument missing"],
  ["quorum", "--quorums 1,6", "the cluster has 5 followers"],
  ["quorum", "--quorums -1", "whole number"],
  ["quorum", "--quorums ", "whole number"],
  ["quorum", "--min-delay 2ms --max-delay 1ms", "must not be longer"],
  ["quorum", "--min-delay 0.0001", "seconds"],
  ["quorum", "--max-delay soon", "duration"],
  ["quorum", "--target nowhere", "port is missing"],
  ["quorum", "--followers 127.0.0.1:5001", "--target"],
  ["quorum", "--wirtes 10", "unknown option"],
  ["quorum", "10", "argument"],
  ["guard", "--points writes", '--points "writes": must be a list such as writes-20'],
  ["guard", "--points scans-20", "must be a list"],
  ["guard", "--points writes-0", "must be a list"],
  ["guard", "--against HEAD~3 --against-executable dist/kvnode", "use only one of them"],
  ["growth", "--only followers,dta", '--only "followers,dta": must be a list of followers, '],
  ["growth", "--storage tape", '--storage "tape": must be memory or disk'],
  ["growth", "--followers 31", '--followers "31": must be a whole number from 1 to 30'],
  ["latency", "--scenes sleep", '--scenes "sleep": must be a list of undisturbed, '],
  ["partitioned", "--only sleep", '--only "sleep": must be a list of'],
  ["peers", "--systems mysql", '--systems "mysql": must be'],
  ["peers", "--only same-arguments --scenarios hashes --disks slow", "None of these --scenarios"],
  ["peers", "--only same-arguments --redis /missing", "must name Redis 7.2 or later"],
  ["peers", "--memory-keys 5000", "must be 0 or a whole number"],
  ["soak", "--read-percent 100", '--read-percent "100": must be'],
  ["soak", "--only writes,weeks", "weeks is withdrawn; run `npm run bench:disk`"],
  ["soak", "--day-ms 600", "weeks is withdrawn; run `npm run bench:disk`"],
] as const)("%s rejects %p in one sentence", (name, args, sentence) => {
  const read = () => BENCHMARKS[name].read(args.split(" "));
  expect(read).toThrow(sentence);
  expect(read).toThrow(/^[^\n]+$/);
});

test("lists, switches and zero are accepted", () => {
  expect(peers.read(["--systems", "redis,etcd-5"])?.systems).toEqual(["redis", "etcd-5"]);
  expect(peers.read(["--memory-keys", "0"])?.memoryKeys).toBe(0);
  expect(partitioned.read(["--only", "away,idle"])?.only).toEqual(["away", "idle"]);
  expect([soak.read([])?.profile, soak.read(["--no-profile"])?.profile]).toEqual([true, false]);
  expect(soak.read(["--only", "writes"])).toBeDefined();
  expect(backup.read(["--seconds", "5"])).toBeDefined();
  expect(parsePoints("writes-20, reads-100")).toEqual([
    { workload: "writes", connections: 20 },
    { workload: "reads", connections: 100 },
  ]);
});

test.each([
  ["growth", "rounds"],
  ["latency", "keys"],
  ["partitioned", "rounds"],
  ["peers", "scale"],
  ["soak", "writes"],
] as const)("--quick shortens %s, unless --%s is given", (name, option) => {
  const read = (...args: string[]) => Reflect.get(BENCHMARKS[name].read(args) ?? {}, option);
  expect(read("--quick")).toBeLessThan(read());
  expect(read("--quick", `--${option}`, String(read()))).toBe(read());
});
