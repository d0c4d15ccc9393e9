/** The Lua scripts of the script workloads. They are taken from the libraries that send them. */
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";

const LONG_SCRIPT_BYTES = 40_000;

/** The script that rate-limiter-flexible registers with an ioredis client. */
export function limiterScript(): string {
  let script = "";
  const defineCommand = (_: string, { lua }: { lua: string }) => {
    script = lua;
  };
  new RateLimiterRedis({ storeClient: { defineCommand }, points: 1, duration: 1 });
  return script;
}

/** Adds a branch that is compiled but never taken, so that the script does the same as before. */
export function lengthened(script: string): string {
  let branch = "";
  for (let line = 0; branch.length + script.length < LONG_SCRIPT_BYTES; line++) {
    branch += `redis.call('set', KEYS[1] .. ':${line}', ARGV[1] + ${line})\n`;
  }
  return `if ARGV[9] then\n${branch}end\n${script}`;
}

/** The scripts of redlock. Its constructor needs a client, but does not use it. */
export function lockScripts(): { acquire: string; release: string } {
  const { acquireScript, releaseScript } = new Redlock([undefined as never]).scripts;
  return { acquire: acquireScript.value, release: releaseScript.value };
}
