/** One connection to a Redis server. No error repeats its URL, which may hold a password. */
import { isAscii } from "node:buffer";
import { isIP } from "node:net";
import type { Redis } from "ioredis";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { type RedisUrl, showAddress } from "./url.ts";

export interface RedisTarget extends RedisUrl {
  /** PEM files' contents, for rediss://. */
  readonly tls: { readonly ca?: Buffer; readonly cert?: Buffer; readonly key?: Buffer };
  /** The longest time to wait for data from the server. */
  readonly timeoutMs: number;
}

export type RedisCommand = readonly [name: string, ...args: (string | Buffer)[]];

/** The server could not be reached, or has stopped replying. */
export class DisconnectedError extends CommandError {}

/** A key or its consumer group was removed or replaced between two reads. */
export class KeyChangedError extends CommandError {}

export function isKeyChanged(reply: unknown): boolean {
  return reply instanceof Error && /^(WRONGTYPE|NOGROUP|ERR no such key)/.test(reply.message);
}

const CREDENTIALS = "give the user and password in the URL, or the password in REDISCLI_AUTH";

/** What to do about an error reply, by how it starts. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/^NOAUTH/, CREDENTIALS],
  [
    /^NOPERM.*'hpexpiretime'/i,
    "add the ACL rule +hpexpiretime, so that hash fields keep their TTLs",
  ],
  [/^NOPERM/, "use a user with the ACL rules ~* +@read +@connection"],
  [/^(MOVED|ASK|TRYAGAIN)/, "run the import again when the cluster has stopped moving slots"],
  [/^(LOADING|BUSY|MASTERDOWN|CLUSTERDOWN)/, "run the import again when Redis is ready"],
  [/^ERR (DB index|SELECT)/, "check the database number in the URL"],
];

/** ioredis encodes a command several times faster if it has no Buffer. */
function preferText(argument: string | Buffer): string | Buffer {
  return typeof argument !== "string" && isAscii(argument) ? argument.toString() : argument;
}

export class RedisConnection {
  /** `Redis at host:port`, for messages. */
  readonly name: string;
  readonly target: RedisTarget;
  readonly #redis: Redis;
  /** Why the socket closed; ioredis rejects commands with only "Connection is closed". */
  #socketError: Error | undefined;
  #hasReplied = false;

  private constructor(redis: Redis, target: RedisTarget) {
    this.name = `Redis at ${showAddress(target)}`;
    this.#redis = redis;
    this.target = target;
    redis.on("error", (error: Error) => {
      this.#socketError ??= error;
    });
  }

  /** Connects, authenticates and selects the database. */
  static async open(target: RedisTarget): Promise<RedisConnection> {
    // With DEBUG set, ioredis logs every command, including AUTH.
    delete process.env.DEBUG;
    // Loaded on demand, so that other commands start without it.
    const { Redis } = await import("ioredis");
    const { host, port, path, timeoutMs } = target;
    const redis = new Redis({
      ...(path === undefined ? { host, port } : { path }),
      ...(target.usesTls && { tls: { ...target.tls, ...(!isIP(host) && { servername: host }) } }),
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      disableClientInfo: true,
      // A SCAN cursor means nothing to a restarted or different server, so never reconnect.
      retryStrategy: () => null,
      connectTimeout: timeoutMs,
      socketTimeout: timeoutMs,
      disconnectTimeout: 0,
    });
    const connection = new RedisConnection(redis, target);
    try {
      await connection.#handshake();
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  /** The reply, with strings as Buffers. Throws for an error reply. */
  async call(...command: RedisCommand): Promise<unknown> {
    const [reply] = await this.pipeline([command]);
    return this.expect(reply);
  }

  /** Sends the commands together. An error reply is returned as an Error, not thrown. */
  async pipeline(commands: readonly RedisCommand[]): Promise<unknown[]> {
    if (commands.length === 0) return [];
    const pipeline = this.#redis.pipeline();
    for (const [name, ...args] of commands) pipeline.callBuffer(name, args.map(preferText));
    const results = await pipeline.exec().catch((error: Error) => {
      throw this.#disconnected(error);
    });
    return (results ?? []).map(([error, reply]) => {
      if (error !== null && error.name !== "ReplyError") throw this.#disconnected(error);
      this.#hasReplied = true;
      return error ?? reply;
    });
  }

  /** Returns a reply of `pipeline`, or throws if it is an error. */
  expect(reply: unknown): unknown {
    if (!(reply instanceof Error)) return reply;
    const advice = ADVICE.find(([start]) => start.test(reply.message))?.[1];
    const problem = `${this.name} replied "${reply.message.slice(0, 200)}"`;
    if (isKeyChanged(reply)) {
      throw new KeyChangedError(`${problem}; stop the writers first, or add --follow.`);
    }
    throw new CommandError(advice === undefined ? `${problem}.` : `${problem}; ${advice}.`);
  }

  onMessage(listener: (message: unknown) => void): void {
    this.#redis.on("messageBuffer", (_channel, message) => listener(message));
  }

  close(): void {
    this.#redis.disconnect();
  }

  /** Sends AUTH and SELECT itself, because ioredis carries on in database 0 if SELECT fails. */
  async #handshake(): Promise<void> {
    const { username, password, database } = this.target;
    await this.#redis.connect().catch((error: Error) => {
      throw this.#disconnected(error);
    });
    if (password !== undefined) {
      const user = username === undefined ? [] : [username];
      const [reply] = await this.pipeline([["auth", ...user, password]]);
      // The reply is not shown: a server that lacks AUTH repeats the arguments in it.
      if (reply instanceof Error) {
        const problem = /without any password|no password is set/.test(reply.message)
          ? "needs no password; remove it from the URL and from REDISCLI_AUTH"
          : `rejected the credentials; ${CREDENTIALS}`;
        throw new CommandError(`${this.name} ${problem}.`);
      }
    }
    if (database) await this.call("select", String(database));
  }

  #disconnected(error: Error): CommandError {
    const { code = "", message } = (this.#socketError ?? error) as NodeJS.ErrnoException;
    let cause = message.replace(/\.$/, "").slice(0, 200);
    if (/timeout|ETIMEDOUT/i.test(code + message)) cause = "no reply within --timeout";
    if (/RESP type|Protocol error/.test(message)) cause = "the reply is not in the Redis protocol";
    if (this.#hasReplied) {
      const lost = `The connection to ${this.name} was lost (${cause})`;
      return new DisconnectedError(`${lost}; run the import again.`);
    }
    let advice = this.target.usesTls
      ? "check the address, that the port uses TLS, and --from-ca, --from-cert and --from-key"
      : "check the address, and use rediss:// if the port uses TLS";
    if (this.target.path) advice = "check the path, and that this user may write to the socket";
    return new DisconnectedError(
      `Cannot connect to ${this.name} (${cause}); ${advice}.`,
      EXIT.unreachable,
    );
  }
}
