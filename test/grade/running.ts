/** Runs a submission as six processes, and provides the commands that inject faults into them. */
import { join } from "node:path";
import { freePorts } from "../support/processes/free-port.ts";
import {
  KVNODE_COMMAND,
  type KvnodeProcess,
  startKvnode,
} from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { SUBMISSIONS, type Submission, type SubmissionName } from "./catalog.ts";

const PYTHON = process.env.TEST_SUBMISSION_PYTHON ?? "python3";
export const FOLDER = join(import.meta.dir, "submissions");

const DELAY_MS = 100;
const QUORUM = 3;

export function canRun({ program }: Submission): boolean {
  if (program === "node" || program === "kvnode") return true;
  const modules = program === "flask" ? "flask" : "aiohttp, fastapi, uvicorn";
  return has(program, succeeds(PYTHON, "-c", `import ${modules}`));
}

function commandOf({ program, design = "server.mjs" }: Submission): string[] {
  return {
    node: [Bun.which("node") ?? process.execPath, join(FOLDER, "node", design)],
    flask: [PYTHON, join(FOLDER, "flask/app.py")],
    fastapi: [PYTHON, join(FOLDER, "fastapi/main.py")],
    kvnode: [...KVNODE_COMMAND, "serve"],
  }[program];
}

const DELAYS = {
  node: (ms: number) => ({ MAX_DELAY: `${ms}` }),
  flask: (ms: number) => ({ MAX_DELAY: `${ms / 1000}` }),
  fastapi: (ms: number) => ({ MAX_DELAY_MS: `${ms}` }),
  kvnode: (ms: number) => ({ MAX_DELAY: `${ms}ms` }),
};

export function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** The flags that name a running system. The first port is the leader's. */
export function flagsFor(ports: readonly number[], delayMs = DELAY_MS): string[] {
  const [leader = "", ...followers] = ports.map(urlOf);
  const settings = ["--quorum", `${QUORUM}`, "--delay", `${delayMs}ms`];
  return ["--leader", leader, "--followers", followers.join(","), ...settings];
}

type Action = "freeze" | "thaw" | "kill" | "start" | "restart";

export class RunningSubmission implements AsyncDisposable {
  readonly ports = freePorts(6);
  /** Runs after each action, while the command that asked for it still waits. */
  afterAction: (action: Action) => unknown = () => {};
  readonly #name: SubmissionName;
  readonly #submission: Submission;
  readonly #nodes = new Map<number, KvnodeProcess>();
  readonly #frozen = new Set<number>();
  readonly #crashes: string[] = [];
  #quorum = QUORUM;

  /** The fault commands call this server, so that every node stays a child of the test. */
  readonly #control = Bun.serve({
    hostname: "127.0.0.1",
    port: freePorts(1)[0]!,
    idleTimeout: 0,
    fetch: async ({ url }) => {
      const [, action, argument] = new URL(url).pathname.split("/") as [string, Action, string];
      await this[action](Number(argument));
      await this.afterAction(action);
      return new Response();
    },
  });

  constructor(name: SubmissionName, changes: Partial<Submission> = {}) {
    this.#name = name;
    this.#submission = { ...SUBMISSIONS[name], ...changes };
  }

  /** The flags that name the system, and allow these actions. */
  flags(...actions: Action[]): string[] {
    const commands = actions.flatMap((action) => {
      const argument = action === "restart" ? "{quorum}" : "{port}";
      return [`--${action}`, `curl -fsS ${this.#control.url}${action}/${argument}`];
    });
    return [...flagsFor(this.ports, this.#submission.delayMs), ...commands];
  }

  /** Describes each crash, and each change that has not been undone. */
  leftovers(): string[] {
    return [
      ...this.#crashes,
      ...[...this.#frozen].map((port) => `${port} is frozen`),
      ...this.ports.filter((port) => !this.#nodes.has(port)).map((port) => `${port} is stopped`),
      ...(this.#quorum === QUORUM ? [] : [`the quorum is ${this.#quorum}`]),
    ];
  }

  async startAll(): Promise<this> {
    for (const port of this.ports) {
      this.start(port);
      await waitUntil(() => fetch(`${urlOf(port)}/health`));
    }
    return this;
  }

  /** Like `docker start`, this returns before the node listens. */
  start(port: number): void {
    if (this.#nodes.has(port)) return;
    const { program, api = "kv", delayMs = DELAY_MS } = this.#submission;
    const [leader = "", ...followers] = this.ports.map(urlOf);
    const env = {
      HOST: "127.0.0.1",
      PORT: `${port}`,
      NODE_ID: `node${port}`,
      WRITE_QUORUM: `${this.#quorum}`,
      ...DELAYS[program](delayMs),
      ...(program === "kvnode" ? {} : { VARIANT: this.#name, API: api, LEADER_URL: leader }),
      ...(urlOf(port) === leader
        ? { ROLE: "leader", FOLLOWERS: followers.join(",") }
        : { ROLE: "follower" }),
    };
    const node = startKvnode([], { command: commandOf(this.#submission), env });
    this.#nodes.set(port, node);
    void node.finished.then(({ code, stderr }) => {
      if (this.#nodes.get(port) === node) this.#crashes.push(`${port} exited: ${code} ${stderr}`);
    });
  }

  async kill(port: number): Promise<void> {
    const node = this.#nodes.get(port);
    this.#nodes.delete(port);
    this.#frozen.delete(port);
    await node?.stop("SIGKILL");
  }

  freeze(port: number): void {
    this.#nodes.get(port)?.kill("SIGSTOP");
    this.#frozen.add(port);
  }

  thaw(port: number): void {
    this.#nodes.get(port)?.kill("SIGCONT");
    this.#frozen.delete(port);
  }

  /** Stops all nodes for a while, but not the grader. Those that it has frozen stay frozen. */
  async stall(durationMs: number): Promise<void> {
    for (const node of this.#nodes.values()) node.kill("SIGSTOP");
    await Bun.sleep(durationMs);
    for (const [port, node] of this.#nodes) {
      if (!this.#frozen.has(port)) node.kill("SIGCONT");
    }
  }

  async restart(quorum: number): Promise<void> {
    this.#quorum = quorum;
    const leader = this.ports[0]!;
    if (this.#submission.program === "node") {
      // A new leader starts with an empty log, so no follower may keep its own.
      const ports = this.#submission.design ? this.ports : [leader];
      await Promise.all(ports.map((port) => this.kill(port)));
      for (const port of ports) this.start(port);
      return;
    }
    // The others start slowly, and have a route for this. kvnode refuses while followers connect.
    const change = () =>
      fetch(`${urlOf(leader)}/admin/set_quorum`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ quorum }),
      });
    await waitUntil(async () => (await change()).ok);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#control.stop(true);
    await Promise.all(this.ports.map((port) => this.kill(port)));
  }
}
