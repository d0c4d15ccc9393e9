/** The six processes of a tortured group: they are killed, stopped, robbed and started again. */
import { join } from "node:path";
import { freePorts } from "../../support/free-port.ts";
import { waitUntil } from "../../support/wait-until.ts";
import { Life, type LifeOptions } from "./life.ts";
import { LogBook } from "./log-book.ts";

export const MEMBERS = 6;
/** With which every group begins, and to which each round comes back. */
export const WRITE_QUORUM = 3;
const START_MS_MAX = 20_000;

export interface MembersOptions {
  /** Of logs, and of the nodes' own directories where they have some. */
  readonly directory: string;
  readonly durable: boolean;
  /** Settings for all nodes. */
  readonly env: Readonly<Record<string, string>>;
  /** Members, by number, whose database lies elsewhere. */
  readonly elsewhere?: ReadonlyMap<number, string>;
  /** One for each member; six ports of this machine unless told. */
  readonly places?: readonly Place[];
  /** Three unless told. */
  readonly writeQuorum?: number;
}

/** Where a node runs. */
export interface Place {
  /** HOST, PORT, and ADDRESS where the others know it by name. */
  readonly env: Readonly<Record<string, string>>;
  /** As `node1:6200`. */
  readonly host: string;
  /** See LifeOptions. */
  readonly through?: readonly string[];
}

/** What a node says of itself, as far as the torture asks. */
export interface Status {
  readonly role: "leader" | "follower" | "candidate";
  readonly leader: string | null;
  readonly epoch: number;
  readonly synced: boolean;
  readonly blank: boolean;
  readonly possibleLoss: readonly string[];
  /** Empty at a follower. */
  readonly followers: readonly FollowerView[];
}

/** A follower as its leader sees it. */
export interface FollowerView {
  readonly address: string;
  readonly connected: boolean;
  readonly synced: boolean;
}

/** One node of the group. */
export class Member extends Life {
  readonly number: number;

  constructor(number: number, options: LifeOptions) {
    super(options);
    this.number = number;
  }

  /** What it says of itself, or undefined where it does not answer. */
  async status(): Promise<Status | undefined> {
    if (!this.awake) return undefined;
    try {
      return (await (await this.ask("GET", "/status?data=false")).json()) as Status;
    } catch {
      return undefined;
    }
  }

  /** What this leader says of one of its followers. */
  async follower(url: string): Promise<FollowerView | undefined> {
    return (await this.status())?.followers.find(({ address }) => address === url);
  }
}

/** All of them, with what their ends told. */
export class Members {
  readonly all: readonly Member[];
  readonly durable: boolean;
  readonly logs: LogBook;
  /** With which the group begins. */
  readonly writeQuorum: number;
  readonly #seen = { elections: 0, deposed: 0 };

  constructor(options: MembersOptions) {
    const { directory, durable, writeQuorum = WRITE_QUORUM } = options;
    const places = options.places ?? freePorts(MEMBERS).map(placeAt);
    this.logs = new LogBook(directory);
    this.durable = durable;
    this.writeQuorum = writeQuorum;
    const followers = places.slice(1).map(({ host }) => host);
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
      const ended: LifeOptions["ended"] = (id, end, wanted) => {
        count(this.#seen, end.stdout);
        this.logs.ended(id, end, wanted);
      };
      return new Member(number, { env, ended, through: place.through ?? [] });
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

  /** Starts whoever does not run, in the order given. */
  start(members: readonly Member[] = this.all): void {
    for (const member of members) member.start();
  }

  /** Has them begin a group together; resolves when all are ready. */
  async begin(): Promise<void> {
    const [first, ...others] = this.all;
    // A group that begins before all can answer says that somebody was left out.
    this.start(others);
    const listening = () => Promise.all(others.map((each) => each.ask("GET", "/health")));
    await waitUntil(listening, { what: "the followers to listen", timeoutMs: START_MS_MAX });
    first?.start();
    await waitUntil(
      async () => {
        const answers = await Promise.all(this.all.map((each) => each.ask("GET", "/ready")));
        return answers.every(({ ok }) => ok);
      },
      { what: "the group to be ready", timeoutMs: START_MS_MAX },
    );
  }

  /** The one that leads in the highest epoch, as far as anybody who answers leads. */
  async leader(): Promise<Member | undefined> {
    const statuses = await Promise.all(
      this.all.map(async (member) => ({ member, status: await member.status() })),
    );
    const leading = statuses.filter(({ status }) => status?.role === "leader");
    leading.sort((one, other) => (other.status?.epoch ?? 0) - (one.status?.epoch ?? 0));
    return leading[0]?.member;
  }

  /** How often a node has become leader, and how often one was fenced, in all lives so far. */
  counts(): { readonly elections: number; readonly deposed: number } {
    const now = { ...this.#seen };
    for (const { output } of this.all) count(now, output);
    return now;
  }

  /** Ends all of them, and writes what they printed to their logs. */
  async end(): Promise<void> {
    await Promise.all(this.all.map((member) => member.stop()));
  }
}

function count(counts: { elections: number; deposed: number }, output: string): void {
  counts.elections += output.split('"leader.leads"').length - 1;
  counts.deposed += output.split('"leader.deposed"').length - 1;
}

/** A port of this machine, which all of them share. */
function placeAt(port: number): Place {
  return { env: { HOST: "127.0.0.1", PORT: String(port) }, host: `127.0.0.1:${port}` };
}
