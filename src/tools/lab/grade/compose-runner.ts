/** Builds and starts a submission as a Compose project of its own, and removes that again. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { list } from "#base/text/words.ts";
import { printNote, showKey } from "../../cli/io/output.ts";
import { type Config, readConfig, type Settings, type Submission } from "./compose-file.ts";
import type { Plan } from "./compose-plan.ts";
import { containerNameOf, type Project, projectOf } from "./compose-project.ts";
import { execute, type RunOptions, tryExecute } from "./docker.ts";
import type { Findings } from "./findings.ts";
import { unique } from "./probe.ts";
import type { GradeOptions } from "./system.ts";

const BUILD_MS_MAX = 600_000;
const SLOW_BUILD = "Look for a step that never ends, or allow more time, as in --build-limit 30m.";

export interface FolderOptions extends GradeOptions {
  /** How long the build may take, in ms. */
  readonly buildLimit?: number;
}

interface Setup {
  /** The command that runs Compose, with the flag that names the project. */
  readonly compose: readonly string[];
  readonly project: string;
  readonly submission: Submission;
  readonly config: Config;
  readonly plan: Plan;
  readonly findings: Findings;
}

export class ComposeRunner {
  readonly #setup: Setup;
  readonly #undo: AsyncDisposableStack;
  /** Holds the rewritten Compose file, and the copies of mounted files. */
  readonly #scratch: string;
  readonly #file: string;
  #hasStarted = false;

  /** `undo` will remove all that the runner creates, in reverse order. */
  constructor(setup: Setup, undo: AsyncDisposableStack) {
    this.#setup = setup;
    this.#undo = undo;
    this.#scratch = mkdtempSync(join(tmpdir(), "kvnode-grade-"));
    this.#file = join(this.#scratch, "compose.json");
    this.#atEnd(() => rm(this.#scratch, { recursive: true }));
  }

  containerOf(service: string): string {
    return containerNameOf(service, this.#setup.project);
  }

  async build(signal: AbortSignal, options?: FolderOptions): Promise<void> {
    const { images, leftOut } = this.#saveProject(this.#setup.config, {});
    if (leftOut.size > 0) {
      this.#setup.findings.assume(
        `The nodes work without ${list([...leftOut], leftOut.size)}. ` +
          "The grader passes on only settings that can't reach the host.",
      );
    }
    for (const image of images) {
      // After a failed build, there is no image to remove.
      this.#atEnd(() => tryExecute(["docker", "rmi", image]));
    }
    this.#atEnd(async () => {
      // After Ctrl-C or a timeout has stopped Compose, the engine may still start containers.
      // A second pass removes those, and only its failure matters.
      await this.#forceDown().catch(() => {});
      await this.#forceDown();
    });
    printNote(`Building ${showKey(this.#setup.submission.folder)}.`);
    const limit = { timeoutMs: options?.buildLimit ?? BUILD_MS_MAX, timeoutAdvice: SLOW_BUILD };
    await this.#compose("The build", ["build", "--force-rm"], { signal, ...limit });
  }

  /**
   * Starts new containers. The old containers and their data are removed first, because the data
   * may hold the previous quorum.
   */
  async up(variables: Settings, signal: AbortSignal): Promise<void> {
    if (this.#hasStarted) await this.#down();
    this.#hasStarted = true;
    this.#saveProject(await this.#configWith(variables, signal), variables);
    await this.#compose("Starting the containers", ["up", "--detach", "--no-build"], { signal });
  }

  /**
   * Reads the Compose file again with `variables` set, because the file may pass them on, as
   * arguments of a command or under other names.
   */
  async #configWith(variables: Settings, signal: AbortSignal): Promise<Config> {
    const { compose, submission, config: built } = this.#setup;
    const config = await readConfig(compose, submission, signal, variables);
    // The images are built only once, so their names and arguments must stay the same.
    for (const [name, { build, image }] of Object.entries(built.services)) {
      Object.assign(config.services[name] ?? {}, { build, image });
    }
    return config;
  }

  async #down(): Promise<void> {
    await this.#compose(`Removing ${this.#setup.project}`, ["down", "--volumes", "--timeout", "0"]);
  }

  /** Removes the containers in any state, and then the networks and volumes. */
  async #forceDown(): Promise<void> {
    const containers = Array.from(this.#setup.plan.needed, (service) => this.containerOf(service));
    await tryExecute(["docker", "rm", "-fv", ...containers]);
    await this.#down();
  }

  /** Each call makes new copies of the mounted files, because the nodes may have changed them. */
  #saveProject(config: Config, variables: Settings): Project {
    const { plan, project, submission } = this.#setup;
    const { folder } = submission;
    const copies = join(this.#scratch, unique());
    const rewritten = projectOf(config, plan, { project, folder, copies }, variables);
    writeFileSync(this.#file, JSON.stringify(rewritten.file));
    return rewritten;
  }

  async #compose(what: string, words: readonly string[], options?: RunOptions): Promise<void> {
    await execute(what, [...this.#setup.compose, "-f", this.#file, ...words], options);
  }

  /** A failure to clean up is printed, but does not replace the grade. */
  #atEnd(step: () => Promise<unknown>): void {
    this.#undo.defer(async () => {
      await step().catch((error) => printNote(error.message));
    });
  }
}
