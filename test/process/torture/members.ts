/** The six nodes of a group under test, which can be killed, paused, wiped and restarted. */
import { join } from "node:path";
import { findLeader } from "../../support/http/find-leader.ts";
import { freePorts } from "../../support/processes/free-port.ts";
import { type Env, Nodes } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { NodeLogs } from "./node-logs.ts";
import { RestartableNode, type RestartableNodeOptions } from "./restartable-node.ts";

export const MEMBERS = 6;
/** The initial write quorum, which is restored after each round. */
export const WRITE_QUORUM = 3;
const START_MS_MAX = 20_000;

export interface MembersOptions {
  /** Holds the logs and, in disk mode, the data directories. */
  readonly directory: string;
  readonly durable: boolean;
  /** Settings for all nodes. */
  readonly env: Env;
  /** Data directories outside `directory`, by member number. */
  readonly elsewhere?: ReadonlyMap<number, string>;
  /** One per member; six local ports by default. */
  readonly places?: readonly Place[];
  /** Three by default. */
  readonly writeQuorum?: number;
}

/** Where a node runs. */
export interface Place {
  /** HOST, PORT and, if the other nodes reach it by name, ADDRESS. */
  readonly env: Env;
  /** For example `node1:6200`. */
  readonly host: string;
  /** See RestartableNodeOptions. */
  readonly through?: readonly string[];
}

/** The fields of /status that the torture test uses. */
export interface Status {
  readonly role: "leader" | "follower" | "candidate";
  readonly leader: string | null;
  readonly epoch: number;
  readonly synced: boolean;
  readonly blank: boolean;
  readonly possibleLoss: readonly string[];
  /** Empty on a follower. */
  readonly followers: readonly FollowerView[];
}

/** A follower as its leader sees it. */
export interface FollowerView {
  readonly address: string;
  readonly connected: boolean;
  readonly synced: boolean;
}

/** One node of the group. */
export class Member extends RestartableNode {
  readonly number: number;

  constructor(number: number, options: RestartableNodeOptions) {
    super(options);
    this.number = number;
  }

  /** Returns the node's status, or undefined if it does not respond. */
  async status(): Promise<Status | undefined> {
    if (!this.awake) return undefined;
    try {
      return (await (await this.ask("GET", "/status?data=false")).json()) as Status;
    } catch {
      return undefined;
    }
  }

  /** Returns this leader's view of one of its followers. */
  async follower(url: string): Promise<FollowerView | undefined> {
    return (await this.status())?.followers.find(({ address }) => address === url);
  }
}

/** All members, with the logs of their past processes. */
export class Members {
  readonly all: readonly Member[];
  readonly durable: boolean;
  readonly logs: NodeLogs;
  /** The initial write quorum. */
  readonly writeQuorum: number;
  readonly #seen = { elections: 0, deposed: 0 };

  constructor(options: MembersOptions) {
    const { directory, durable, writeQuorum = WRITE_QUORUM } = options;
    const places = options.places ?? freePorts(MEMBERS).map(onLoopback);
    this.logs = new NodeLogs(directory);
    this.durable = durable;
    this.writeQuorum = writeQuorum;
    const followers = places.slice(1).map(({ host }) => host);
    const nodes = new Nodes();
    this.all = places.map((place, number) => {
      const data = options.elsewhere?.get(number) ?? join(directory, `node${number}`);
      const env = {
        ...place.env,
        ROLE: number === 0 ? "leader" : "follower",
        NODE_ID: `node${number}`,
        WRITE_QUORUM: String(writeQuorum),
        LOG_FORMAT: "json",
        ...(durable ? { DATA_DIR: data } : {}),
        ...(number === 0 ? { FOLLOWERS: followers.join(",") } : {}),
        ...options.env,
      };
      const ended: RestartableNodeOptions["ended"] = (id, end, wanted) => {
        count(this.#seen, end.stdout);
        this.logs.ended(id, end, wanted);
      };
      return new Member(number, { nodes, env, ended, through: place.through ?? [] });
    });
  }

  get urls(): readonly string[] {
    return this.all.map(({ url }) => url);
  }

  get awake(): readonly Member[] {
    return this.all.filter(({ awake }) => awake);
  }

  at(url: string | null): Member | undefined {
    return this.all.find((member) => member.url === url);
  }

  /** Starts the members that are not running, in the given order. */
  start(members: readonly Member[] = this.all): void {
    for (const member of members) member.start();
  }

  /** Bootstraps the group and waits until all members are ready. */
  async begin(): Promise<void> {
    const [first, ...others] = this.all;
    // If the leader starts before all followers listen, it reports that some were left out.
    this.start(others);
    const listening = () => Promise.all(others.map((each) => each.ask("GET", "/health")));
    await waitUntil(listening, { what: "the followers to listen", timeoutMs: START_MS_MAX });
    first?.start();
    const ready = () => this.checkReady().then(() => true);
    await waitUntil(ready, { what: "the group to be ready", timeoutMs: START_MS_MAX });
  }

  /** Throws with the responses of the members that are not ready. */
  async checkReady(): Promise<void> {
    const answers = await Promise.all(this.all.map((each) => each.ask("GET", "/ready")));
    const reasons = await Promise.all(answers.filter(({ ok }) => !ok).map((each) => each.text()));
    if (reasons.length > 0) throw new Error(reasons.join(", "));
  }

  /** Returns the reachable leader with the highest epoch, if there is one. */
  async leader(): Promise<Member | undefined> {
    return (await findLeader(this.all, (member) => member.status()))?.node;
  }

  /** Counts how often a node became leader and how often one was fenced, across restarts. */
  counts(): { readonly elections: number; readonly deposed: number } {
    const now = { ...this.#seen };
    for (const { output } of this.all) count(now, output);
    return now;
  }

  /** Stops all members and writes their output to the log files. */
  async end(): Promise<void> {
    await Promise.all(this.all.map((member) => member.stop()));
  }
}

function count(counts: { elections: number; deposed: number }, output: string): void {
  counts.elections += output.split('"leader.leads"').length - 1;
  counts.deposed += output.split('"leader.deposed"').length - 1;
}

export function onLoopback(port: number): Place {
  return { env: { HOST: "127.0.0.1", PORT: String(port) }, host: `127.0.0.1:${port}` };
}
