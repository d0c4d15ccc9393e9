/** An application that uses all features at once, each in its own loop. */
import { connect } from "#tools/client/connect.ts";
import { backgroundPause } from "../support/runner/background-pause.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Conditions, Interruption } from "./conditions.ts";
import { Connection } from "./connection.ts";
import type { Deployment, Machine } from "./deployment.ts";
import type { Context, Feature } from "./feature.ts";
import { cache } from "./features/cache.ts";
import { consumerGroup } from "./features/consumer-group.ts";
import { fieldTtls } from "./features/field-ttls.ts";
import { functions } from "./features/functions.ts";
import { locks } from "./features/locks.ts";
import { notifications } from "./features/notifications.ts";
import { pubsub } from "./features/pubsub.ts";
import { queue } from "./features/queue.ts";
import { scripts } from "./features/scripts.ts";
import { sessions } from "./features/sessions.ts";
import { tokens } from "./features/tokens.ts";
import { tracking } from "./features/tracking.ts";
import { watches } from "./features/watches.ts";
import { HANG_MS } from "./size.ts";

const FEATURES: readonly ((context: Context) => Feature)[] = [
  cache,
  consumerGroup,
  fieldTtls,
  functions,
  locks,
  notifications,
  pubsub,
  queue,
  scripts,
  sessions,
  tokens,
  tracking,
  watches,
];

interface Loop {
  readonly name: string;
  readonly feature: Feature;
  turns: number;
  /** Steps that were not interrupted. */
  successes: number;
  /** The successes that `progress` waits for. */
  goal: number;
}

export class Application implements Disposable {
  readonly conditions = new Conditions();
  readonly #loops: readonly Loop[];
  readonly #connections: Connection[] = [];
  readonly #ended = new AbortController();
  readonly #failures: string[] = [];
  readonly #pauseMs: number;
  #isRunning = false;
  /** The loops that have not ended yet. */
  readonly #active = new Set<Loop>();

  /** Each feature waits at least `pauseMs` between its steps. */
  constructor(deployment: Deployment, pauseMs: number) {
    this.#pauseMs = pauseMs;
    const context = this.#contextFor(deployment);
    this.#loops = FEATURES.map((create) => {
      return { name: create.name, feature: create(context), turns: 0, successes: 0, goal: 0 };
    });
  }

  resume(): void {
    this.#isRunning = true;
    for (const loop of this.#loops) void this.#run(loop);
  }

  async pause(): Promise<void> {
    this.#isRunning = false;
    await this.#untilNone("to end their steps", (loop) => this.#active.has(loop));
  }

  /** Waits until every feature has completed this many more steps. */
  async progress(steps = 3): Promise<void> {
    for (const loop of this.#loops) loop.goal = loop.successes + steps;
    await this.#untilNone("to make progress", (loop) => loop.successes < loop.goal);
  }

  /** Call it when the store is healthy again. It leaves the application paused. */
  async verify(): Promise<void> {
    await this.progress();
    await this.pause();
    const verified = this.#loops.map(({ name, feature }) =>
      feature.verify().catch((error) => this.#fail(name, error)),
    );
    await Promise.all(verified);
    this.#throwFailures();
    this.conditions.reset();
    // Spreads the connections again, so that the next node to stop has its share.
    for (const connection of this.#connections) connection.close();
  }

  [Symbol.dispose](): void {
    this.#isRunning = false;
    this.#ended.abort();
    for (const connection of this.#connections) connection.close();
  }

  async #run(loop: Loop): Promise<void> {
    this.#active.add(loop);
    while (this.#isRunning && this.#failures.length === 0) {
      try {
        await loop.feature.step(loop.turns++);
        loop.successes++;
      } catch (error) {
        if (!(error instanceof Interruption)) this.#fail(loop.name, error);
      }
      await backgroundPause(this.#pauseMs, () => !this.#isRunning || loop.successes < loop.goal);
    }
    this.#active.delete(loop);
  }

  async #untilNone(what: string, isLate: (loop: Loop) => boolean): Promise<void> {
    const isOver = () => {
      const late = this.#loops.filter(isLate).map(({ name }) => name);
      if (late.length > 0 && this.#failures.length === 0) throw new Error(late.join(", "));
      return true;
    };
    await waitUntil(isOver, { what: `these features ${what}`, timeoutMs: HANG_MS });
    this.#throwFailures();
  }

  #fail(name: string, error: unknown): void {
    this.#failures.push(`${new Date().toISOString()} ${name}: ${error}`);
  }

  #throwFailures(): void {
    if (this.#failures.length > 0) throw new Error(this.#failures.join("\n"));
  }

  #contextFor(deployment: Deployment): Context {
    const { conditions } = this;
    const [ca, token] = [deployment.credentials.authority.cert, deployment.credentials.tokens.app];
    let opened = 0;
    const nextMachine = () => deployment.machines[opened++ % deployment.machines.length] as Machine;
    const clients = new WeakMap<readonly Machine[], ReturnType<typeof connect>>();
    return {
      conditions,
      signal: this.#ended.signal,
      redis: (options = {}) => {
        const token = deployment.credentials.tokens[options.holder ?? "app"];
        const connection = new Connection({ conditions, ca, token, nextMachine }, options);
        this.#connections.push(connection);
        return connection;
      },
      http: (call) => {
        const { machines } = deployment;
        const urls = machines.map(({ localUrl }) => localUrl);
        const client =
          clients.get(machines) ?? connect(urls, { token, tls: { ca }, timeout: "30s" });
        clients.set(machines, client);
        return call(client).catch((error) => Promise.reject(conditions.ofClientError(error)));
      },
    };
  }
}
