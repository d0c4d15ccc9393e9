/** A RESP3 client that never repeats a command. After a failure, it connects to another node. */
import { encode, Wire } from "../redis/wire.ts";
import type { Conditions, Subscription } from "./conditions.ts";
import type { Machine } from "./deployment.ts";

/** A map is a list of keys and values in turn. */
export type Reply = string | number | null | Reply[];

export interface ConnectionOptions extends Subscription {
  /** Commands for each new connection, such as `SELECT 1`. */
  readonly setup?: readonly string[];
  /** Replaces the application's token, which has a prefix. */
  readonly holder?: "write";
  readonly onPush?: (push: Reply[]) => void;
  readonly onClose?: () => void;
}

export interface Target {
  readonly conditions: Conditions;
  readonly ca: string;
  readonly token: string;
  nextMachine(): Machine;
}

interface Link {
  readonly wire: Wire;
  readonly machine: Machine;
  /** Each gets its raw reply, or an empty string if the connection closes first. */
  readonly waiting: ((reply: string) => void)[];
  isClosed: boolean;
}

export class Connection {
  /** The nodes that this connection has used. */
  readonly machines = new Set<Machine>();
  readonly #target: Target;
  readonly #options: ConnectionOptions;
  #link: Link | undefined;

  constructor(target: Target, options: ConnectionOptions) {
    this.#target = target;
    this.#options = options;
  }

  /** `line` is split at spaces, and each of `rest` is one more argument. */
  async call<T extends Reply = Reply>(line: string, ...rest: (string | number)[]): Promise<T> {
    const link = this.#link ?? (await this.#open());
    return (await this.#send(link, [...line.split(" "), ...rest.map(String)])) as T;
  }

  close(): void {
    if (!this.#link) return;
    this.#link.wire[Symbol.dispose]();
    this.#link = undefined;
    this.#options.onClose?.();
  }

  async #open(): Promise<Link> {
    const { ca, token, nextMachine } = this.#target;
    const machine = nextMachine();
    this.machines.add(machine);
    const wire = new Wire(machine.redisPort, { ca });
    const link: Link = { wire, machine, waiting: [], isClosed: false };
    this.#link = link;
    void this.#read(link);
    for (const line of [`HELLO 3 AUTH default ${token}`, ...(this.#options.setup ?? [])]) {
      await this.#send(link, line.split(" "));
    }
    return link;
  }

  async #send(link: Link, words: readonly string[]): Promise<Reply> {
    const raw = await new Promise<string>((resolve) => {
      if (link.isClosed) return resolve("");
      link.waiting.push(resolve);
      void link.wire.send(encode(words));
    });
    if (raw !== "" && !raw.startsWith("-")) return parse(raw);
    this.close();
    const { conditions } = this.#target;
    if (raw === "") throw conditions.ofDisconnect(link.machine, this.#options);
    throw conditions.ofReply(raw.slice(1, -2), link.machine);
  }

  async #read(link: Link): Promise<void> {
    for (let raw = await link.wire.reply(); raw !== ""; raw = await link.wire.reply()) {
      const isPush = raw.startsWith(">") && !/^>3\r\n\$\d+\r\np?subscribe\r\n/.test(raw);
      if (!isPush) link.waiting.shift()?.(raw);
      else if (link === this.#link) this.#options.onPush?.(parse(raw) as Reply[]);
    }
    // The next call finds it closed, and has that judged.
    link.isClosed = true;
    for (const resolve of link.waiting.splice(0)) resolve("");
  }
}

function parse(raw: string): Reply {
  let at = 0;
  const next = (): Reply => {
    const end = raw.indexOf("\r\n", at);
    const [kind = "", head] = [raw[at], raw.slice(at + 1, end)];
    at = end + 2;
    if (kind === "_") return null;
    if (kind === ":") return Number(head);
    if ("*~>%".includes(kind)) {
      return Array.from({ length: Number(head) * (kind === "%" ? 2 : 1) }, next);
    }
    if (!"$=".includes(kind)) return head;
    at += Number(head) + 2;
    return raw.slice(end + 2, at - 2);
  };
  return next();
}

/** The entries of a map. */
export function pairsOf<T extends Reply = string>(reply: Reply): Map<string, T> {
  const list = reply as Reply[];
  const keys = list.filter((_, index) => index % 2 === 0);
  return new Map(keys.map((key, index) => [String(key), list[2 * index + 1] as T]));
}
