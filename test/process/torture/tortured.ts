/** Takes one group or cluster through many rounds, and manages its directory. */
import { cpSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { FillableDisk } from "./fillable-disk.ts";
import type { RestartableNode } from "./restartable-node.ts";
import type { Round } from "./round.ts";

/** What happens in one round. */
export interface Scenario<Fixture> {
  readonly description: string;
  /** `label` is the key prefix, which gives each round its own keys. */
  begin(fixture: Fixture, label: string): Round;
}

export interface TorturedOptions {
  /** An existing directory for all files. */
  readonly directory: string;
  /** One node's fillable disk, if there is one. It is unmounted at the end. */
  readonly disk: FillableDisk | undefined;
}

export abstract class Tortured<Fixture> {
  /** A short description of the settings. */
  abstract readonly description: string;
  protected abstract readonly fixture: Fixture;
  protected abstract readonly all: readonly RestartableNode[];
  readonly #options: TorturedOptions;
  #rounds = 0;

  constructor(options: TorturedOptions) {
    this.#options = options;
  }

  abstract start(): Promise<void>;

  protected abstract stop(): Promise<void>;

  /** Runs one round and returns the violations. If there are any, it saves the evidence. */
  async round(scenario: Scenario<Fixture>): Promise<readonly string[]> {
    this.#rounds += 1;
    const { violations, history } = await scenario
      .begin(this.fixture, `round${this.#rounds}`)
      .run();
    if (violations.length > 0) {
      const save = (name: string, text: string) =>
        writeFileSync(join(this.#options.directory, name), `${text}\n`);
      save(
        "wrong.txt",
        [`round ${this.#rounds}: ${scenario.description}`, ...violations].join("\n"),
      );
      save("history.json", JSON.stringify(history));
      save("status.json", JSON.stringify(await this.#statuses(), null, 1));
    }
    return violations;
  }

  /** Stops all nodes. With `keep`, preserves the directory and the contents of every disk. */
  async end(keep: boolean): Promise<void> {
    const { directory, disk } = this.#options;
    await this.stop();
    if (keep && disk !== undefined && existsSync(disk.directory)) {
      const owner = this.all.find((node) => node.directory === disk.directory);
      cpSync(disk.directory, join(directory, owner?.id ?? "disk"), { recursive: true });
    }
    disk?.unmount();
    if (!keep) rmSync(directory, { recursive: true, force: true });
  }

  async #statuses(): Promise<Record<string, unknown>> {
    const statuses = this.all.map(async (node) => {
      const answer = await node.ask("GET", "/status").catch(() => undefined);
      return [node.id, (await answer?.json().catch(() => null)) ?? null] as const;
    });
    return Object.fromEntries(await Promise.all(statuses));
  }
}
