/** `npm run bench:latency`: what clients notice of background work, beside Redis. */
import { nodeCommand } from "../cluster/processes.ts";
import { OpenLoop, type OpenLoopSpec } from "../load/open-loop.ts";
import { BenchError } from "../runner/bench-error.ts";
import { defineBenchmark } from "../runner/benchmark.ts";
import { describeEnvironment } from "../runner/environment.ts";
import { inPart } from "../runner/figures.ts";
import type { Chosen } from "../runner/options.ts";
import { emptyResults, toReport } from "../runner/report.ts";
import { Session } from "../runner/session.ts";
import { count } from "../runner/words.ts";
import { startKvnode } from "../systems/kvnode.ts";
import { startRedis } from "../systems/redis.ts";
import { isInstalled } from "../systems/systems.ts";
import { OPTIONS, SETUPS, type SetupName } from "./options.ts";
import { analyze, lineOf, type Row } from "./report.ts";
import { SCENES, type Scene, type SceneName } from "./scenes.ts";
import { Stage } from "./stage.ts";

type Options = Chosen<typeof OPTIONS>;

interface Run {
  readonly session: Session;
  readonly driver: OpenLoop;
  readonly options: Options;
  readonly rows: Row[];
}

const CONNECTIONS = 8;
/** The warm-up has this multiple of the rate, so that the compiler gets further in its time. */
const WARM_UP_FACTOR = 3;
/** A cold node would be slow when undisturbed, which would flatter the other scenes. */
const WARM_UP_SECONDS_MAX = 8;

export const latency = defineBenchmark({
  command: "bench:latency",
  about:
    "Sends GET and SET at a fixed rate while kvnode and Redis do background work, and measures " +
    "from the time at which each request was due. Needs Linux. Takes about ten minutes.",
  options: OPTIONS,
  begin: ({ executable = nodeCommand().name }) => ({
    results: emptyResults(describeEnvironment(executable)),
    rows: [] as Row[],
  }),
  async measure({ results, rows }, options, bench) {
    if (!isInstalled(options.redis))
      console.error(`${options.redis} is not installed, so Redis is left out.`);
    await using session = new Session(results, bench, { seed: 0, disk: options.disk });
    using driver = new OpenLoop();
    const run = { session, driver, options, rows };
    // These are measured last, when they have long finished compiling and collecting garbage.
    await using stack = new AsyncDisposableStack();
    const idle = new Map<string, Stage[]>();
    for (const setup of options.setups.filter((name) => SETUPS[name].followers === 0)) {
      idle.set(setup, await deploy(run, setup, stack, `${setup}, idle`));
    }
    for (const setup of options.setups) await measureSetup(run, setup);
    await Promise.all([...idle].map(([setup, stages]) => measureIdle(run, setup, stages)));
  },
  report({ results, rows }, { out }) {
    if (rows.length + results.errors.length === 0) return undefined;
    const report = toReport("bench:latency", results, [], analyze(rows));
    return { ...report, text: `${report.text}\n\nResults: ${out}` };
  },
});

async function measureSetup(run: Run, setup: SetupName): Promise<void> {
  const { session, driver, options } = run;
  const { followers, onDisk } = SETUPS[setup];
  await using stack = new AsyncDisposableStack();
  const stages = await deploy(run, setup, stack);
  const perSecond = followers === 0 ? options.rate : options.groupRate;
  const load = { perSecond, connections: CONNECTIONS, seconds: options.seconds };
  for (const stage of stages) {
    await stage.load();
    const loaded = `${count(options.keys)} keys at ${count(stage.loadedPerSecond)} a second`;
    console.error(`${setup}: ${stage.deployment.description}; loaded ${loaded}`);
    const warmUp = {
      perSecond: WARM_UP_FACTOR * perSecond,
      seconds: stage.group ? Math.min(WARM_UP_SECONDS_MAX, 2 * options.seconds) : 0.5,
    };
    await driver.run({ ...stage.clients, ...load, ...warmUp });
  }
  console.error(lineOf());
  for (const [name, scene] of Object.entries(SCENES) as [SceneName, Scene][]) {
    const exists = !scene.needs || (scene.needs === "disk" ? onDisk : followers > 0);
    // The other scenes are compared with the undisturbed one.
    if (!exists || (name !== "undisturbed" && !options.scenes.includes(name))) continue;
    for (const stage of stages.filter(({ group }) => group || !scene.onlyKvnode)) {
      await Promise.all(stages.map((each) => each.settle()));
      try {
        await measureScene(run, { setup, scene: name }, stage, load);
      } catch (error) {
        if (!(error instanceof BenchError) || session.signal.aborted) throw error;
        const text = `${setup}, ${name}, ${stage.name}: ${error.message}`;
        session.results.errors.push(text);
        console.error(text);
      }
    }
  }
}

/** Redis comes first, so that kvnode's rows have their ratios at once. */
async function deploy(
  { session, options }: Run,
  setup: SetupName,
  stack: AsyncDisposableStack,
  name: string = setup,
) {
  const { followers, onDisk } = SETUPS[setup];
  const { keys, executable, redis: program } = options;
  const shape = { followers, quorum: Math.min(1, followers) };
  const shared = { keys, executable, signal: session.signal };
  const stages: Stage[] = [];
  if (isInstalled(program)) {
    const deployment = stack.use(
      await session.deploy(`Redis, ${name}`, (at) =>
        startRedis({ ...at, ...shape, program }, onDisk),
      ),
    );
    stages.push(stack.use(await Stage.of({ ...shared, deployment })));
  }
  // The keys fill a little over half of the room for data.
  const settings = { MAX_MEMORY: `${160 + Math.ceil((400 * keys) / 2 ** 20)}MiB`, EVICTION: "lru" };
  const own = { resp: true, onDisk, failover: followers > 0, settingsOf: () => settings };
  const deployment = stack.use(
    await session.deploy(`kvnode, ${name}`, (at) =>
      startKvnode({ ...at, ...shape, ...own, ...(executable && { executable }) }),
    ),
  );
  const { group } = deployment;
  await group.upgraded();
  return [...stages, stack.use(await Stage.of({ ...shared, deployment, group }))];
}

async function measureIdle({ session, options }: Run, setup: string, stages: readonly Stage[]) {
  const cores = await Promise.all(stages.map((each) => each.coresDuring(2_000 * options.seconds)));
  const figures = stages.map(({ name }, at) =>
    inPart(setup)(`idle CPU time, ${name}`, 100 * (cores[at] ?? 0), "%", { digits: 2 }),
  );
  const [redis = 0, kvnode] = cores;
  if (kvnode !== undefined) {
    figures.push(
      inPart(setup)("idle CPU time, kvnode / Redis", kvnode / redis, "×", { digits: 2 }),
    );
  }
  session.results.figures.push(...figures);
}

async function measureScene(
  { session, driver, rows }: Run,
  { setup, scene }: { setup: SetupName; scene: SceneName },
  stage: Stage,
  load: Pick<OpenLoopSpec, "perSecond" | "connections" | "seconds">,
): Promise<void> {
  const { prepare }: Scene = SCENES[scene];
  const { task, cleanUp, ...writes } = await prepare(stage);
  let timed: Promise<number> | undefined;
  const startTask = () => {
    const startedAtMs = performance.now();
    timed = task?.().then(() => (performance.now() - startedAtMs) / 1_000);
    return timed as Promise<number>;
  };
  const result = await driver.run({ ...stage.clients, ...load, ...writes }, task && startTask);
  session.signal.throwIfAborted();
  const taskSeconds = await timed;
  await cleanUp?.();
  if (result.errorText) throw new BenchError(`A request failed: ${result.errorText}`);
  const { p50, p99, p999, max } = result.latency;
  const find = (inScene: SceneName, system: string) =>
    rows.find((row) => row.setup === setup && row.scene === inScene && row.system === system);
  const [undisturbed, redis] = [find("undisturbed", stage.name), find(scene, "Redis")];
  const row: Row = {
    ...{ setup, scene, system: stage.name, p50Ms: p50, p99Ms: p99, p999Ms: p999, maxMs: max },
    medianToUndisturbed: undisturbed && p50 / undisturbed.p50Ms,
    p99ToRedis: redis && p99 / redis.p99Ms,
    pauseMs: result.pauseMs,
    measuredSeconds: result.seconds,
    taskSeconds,
    unanswered: result.unanswered,
    driverLateMs: result.driverLateMs,
    driverCores: result.driverCores,
  };
  rows.push(row);
  console.error(lineOf(row));
}
