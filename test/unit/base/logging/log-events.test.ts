/** The log, the metrics and docs/reference/events.md are all based on one list of events. */
import { expect, test } from "bun:test";
import { resolve } from "node:path";
import { countingLogger, silentLogger } from "#base/logging/log.ts";
import { CLUSTER_EVENTS, eventsOf } from "#base/logging/log-events.ts";
import { systemRandom } from "#base/random.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { NodeStatus } from "#core/contracts/api/status.ts";
import { Controller } from "#core/controller/controller.ts";
import { ControllerView } from "#core/controller/service.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { ControllerMetrics } from "#server/http/metrics/controller.ts";
import { Metrics } from "#server/http/metrics/metrics.ts";
import { CONTROLLER_OPTIONS } from "../../../support/in-process/http-controller.ts";

const SRC = resolve(import.meta.dir, "../../../../src");
const SOURCES = ["node", "worker", "controller"] as const;
const LISTS = { followers: [], members: [], possibleLoss: [] };
const NUMBERS = { epoch: 1, promised: 1, watermark: 0, commitWatermark: 0, keys: 0 };
const NODE = { ...LISTS, ...NUMBERS, writeQuorum: null } as unknown as NodeStatus;

const lineOf = (event: string, count: number) => `kvnode_events_total{event="${event}"} ${count}`;

test("docs/reference/events.md lists every event with its meaning", async () => {
  const page = await Bun.file(resolve(SRC, "../docs/reference/events.md")).text();
  const listed = [...page.matchAll(/^\| `([\w.]+)` \| \S/gm)].map(([, event]) => event);
  expect(new Set(listed)).toEqual(new Set(SOURCES.flatMap(eventsOf)));
});

test("every listed event is logged somewhere in the source", async () => {
  const files = [...new Bun.Glob("**/*.ts").scanSync(SRC)].filter((file) => {
    return file !== "logging/log-events.ts" && !file.startsWith("console/");
  });
  const texts = await Promise.all(files.map((file) => Bun.file(resolve(SRC, file)).text()));
  const code = texts.join("\n");
  const named = SOURCES.flatMap((source) => {
    return eventsOf(source).map((event) => event.replace(/^cluster\.(?!founded)/, ""));
  });
  expect(named.filter((event) => !code.includes(`"${event}"`))).toEqual([]);
});

test.each([
  ["leader", "node"],
  ["worker", "worker"],
] as const)("a %s exposes a series for each event from the start, at 0", async (role, source) => {
  const text = await new Metrics({ role, events: new Map() }).render({
    status: NODE,
    ready: true,
  });
  for (const event of eventsOf(source)) expect(text).toContain(lineOf(event, 0));
});

test("a controller exposes a series for each event from the start, at 0", async () => {
  const controller = new Controller({
    settings: CONTROLLER_OPTIONS,
    clock: systemClock,
    random: systemRandom,
    store: new MemoryControllerStore(),
    logger: silentLogger,
  });
  const text = await new ControllerMetrics().render(new ControllerView(controller));
  for (const event of eventsOf("controller")) expect(text).toContain(lineOf(event, 0));
  for (const type of CLUSTER_EVENTS) {
    expect(text).toContain(`kvnode_cluster_events_total{type="${type}"} 0`);
  }
  expect(text).toContain('kvnode_heartbeats_total{outcome="id_taken"} 0');
});

test("every logged event is counted, whatever its level", async () => {
  const logger = countingLogger(silentLogger, systemClock);
  const metrics = new Metrics({ events: logger.counts });
  logger.debug("follower.lost");
  logger.warn("follower.lost");
  const text = await metrics.render({ status: NODE, ready: true });
  expect(text).toContain(lineOf("follower.lost", 2));
});
