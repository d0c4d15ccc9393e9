/** The URL of the Redis to import from. No message repeats it, since it may hold a password. */
import { CommandError, EXIT } from "../../../base/exit-code.ts";

export interface RedisAddress {
  readonly host: string;
  readonly port: number;
}

export interface RedisUrl extends RedisAddress {
  readonly usesTls: boolean;
  readonly username: string | undefined;
  readonly password: string | undefined;
  /** Undefined if the URL names none. */
  readonly database: number | undefined;
}

const DEFAULT_PORT = 6379;

/** Reads it as `redis-cli -u` does: `redis://secret@host` has a password, not a user. */
export function parseRedisUrl(text: string, defaultPassword?: string): RedisUrl {
  try {
    const url = new URL(text.trim());
    const path = /^\/?$|^\/(\d{1,9})\/?$/.exec(url.pathname);
    const isValid = /^rediss?:$/.test(url.protocol) && url.hostname && !url.search && !url.hash;
    if (!isValid || path === null) throw new Error("not a Redis URL");
    const [first, second] = [url.username, url.password].map(decodeURIComponent);
    const hasUser = Boolean(second || defaultPassword);
    return {
      host: url.hostname.replace(/^\[|\]$/g, ""),
      port: Number(url.port || DEFAULT_PORT),
      usesTls: url.protocol === "rediss:",
      username: (hasUser && first) || undefined,
      password: second || defaultPassword || first || undefined,
      database: path[1] === undefined ? undefined : Number(path[1]),
    };
  } catch {
    throw new CommandError(
      "--from needs a URL such as redis://user:password@host:6379/0, or rediss:// for TLS; " +
        "percent-encode special characters in the password, or put it in REDISCLI_AUTH.",
      EXIT.usage,
    );
  }
}

/** `host:port`. */
export function showAddress({ host, port }: RedisAddress): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
