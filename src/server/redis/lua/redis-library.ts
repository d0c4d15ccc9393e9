/** The `redis` table that scripts see, as in Redis 7.4. Valkey also calls it `server`. */
import { createHash } from "node:crypto";
import { invariant } from "#base/invariant.ts";
import { STRING, TYPE, VALUE } from "./abi.ts";
import { pushError, pushReply, withErrorCode } from "./from-resp.ts";
import type { HostFunction, Machine } from "./machine.ts";
import { numberText } from "./number-text.ts";
import type { ScriptHost } from "./run.ts";
import { untilZero } from "./to-resp.ts";

const NO_ARGUMENTS = "Please specify at least one argument for this redis lib call";
const INVALID_ARGUMENTS = "Lua redis lib command arguments must be strings or integers";

/** As in Redis, a longer log message is cut. */
const MAX_LOG_BYTES = 1023;

const CONSTANTS = {
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REPL_NONE: 0,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL: 3,
};

/**
 * The Valkey version that scripts see: that of its first release. With a later version, scripts
 * would use commands that kvnode lacks.
 */
const VALKEY_VERSION = "7.2.5";

function versionNumber(version: string): number {
  return version.split(".").reduce((sum, part) => 256 * sum + Number(part), 0);
}

/** Carries what a host threw, so that it is not mistaken for an error of the interpreter. */
export class HostFailure extends Error {}

/** The functions of the `redis` table, and their state during one run. */
export class RedisLibrary {
  host: ScriptHost | undefined;
  /** The protocol that the running script chose. */
  protocol: 2 | 3 = 2;
  /** Set if the host threw, and the script is being ended with a Lua error. */
  failure: HostFailure | undefined;
  readonly #machine: Machine;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  push(version: string): void {
    const machine = this.#machine;
    const { api, main } = machine;
    const functions: Record<string, HostFunction> = {
      call: (thread) => (this.#call(thread) ? 1 : api.lua_error(thread)),
      pcall: (thread) => {
        this.#call(thread);
        return 1;
      },
      error_reply: (thread) => this.#reply(thread, "err"),
      status_reply: (thread) => this.#reply(thread, "ok"),
      acl_check_cmd: (thread) => this.#checkCommand(thread),
      sha1hex: (thread) => this.#sha1hex(thread),
      log: (thread) => this.#log(thread),
      setresp: (thread) => this.#setResp(thread),
      set_repl: (thread) => this.#setRepl(thread),
      // Effects are always replicated, and there is no debugger.
      replicate_commands: (thread) => this.#boolean(thread, true),
      breakpoint: (thread) => this.#boolean(thread, false),
      debug: () => 0,
    };
    api.lua_createtable(main, 0, 0);
    for (const [name, f] of Object.entries(functions)) {
      machine.pushFunction(main, f);
      machine.setField(main, name);
    }
    const facts = {
      REDIS_VERSION: version,
      REDIS_VERSION_NUM: versionNumber(version),
      SERVER_NAME: "valkey",
      VALKEY_VERSION,
      VALKEY_VERSION_NUM: versionNumber(VALKEY_VERSION),
    };
    for (const [name, value] of Object.entries({ ...CONSTANTS, ...facts })) {
      if (typeof value === "string") machine.pushString(main, value);
      else api.lua_pushnumber(main, value);
      machine.setField(main, name);
    }
  }

  /** Pushes the reply of a command, and returns false if it is an error. */
  #call(thread: number): boolean {
    const machine = this.#machine;
    const args = this.#arguments(thread);
    if (args === undefined || args.length === 0) {
      pushError(machine, thread, `ERR ${args ? NO_ARGUMENTS : INVALID_ARGUMENTS}`);
      return false;
    }
    const reply = this.#withHost(thread, (host) => host.call(args, this.protocol));
    pushReply(machine, thread, reply);
    return reply[0] !== "-";
  }

  #checkCommand(thread: number): number {
    const args = this.#arguments(thread);
    if (!args?.length) return this.#raise(thread, args ? NO_ARGUMENTS : INVALID_ARGUMENTS);
    const isPermitted = this.#withHost(thread, (host) => host.permits?.(args));
    if (isPermitted !== undefined) return this.#boolean(thread, isPermitted);
    return this.#raise(thread, "Invalid command passed to redis.acl_check_cmd()");
  }

  /**
   * Copies a command's arguments. Their total size is limited, because a script can pass the same
   * large string thousands of times.
   */
  #arguments(thread: number): string[] | undefined {
    const machine = this.#machine;
    const args: string[] = [];
    const end = machine.cell(thread, 0);
    let bytes = 0;
    for (let cell = machine.cell(thread, 1); cell < end; cell += VALUE.size) {
      const type = machine.typeAt(cell);
      if (type === TYPE.string) {
        bytes += machine.int(machine.int(cell) + STRING.length);
        machine.checkSize(bytes);
        args.push(machine.stringAt(cell));
      } else if (type === TYPE.number) args.push(this.#numberArgument(cell));
      else return undefined;
    }
    return args;
  }

  #numberArgument(cell: number): string {
    const value = this.#machine.double(cell);
    // JavaScript hides the sign of a NaN, which is the highest bit of its second word.
    if (Number.isNaN(value) && this.#machine.int(cell + 4) < 0) return "-nan";
    // Adding 0 turns −0 into 0.
    return numberText(value + 0);
  }

  #reply(thread: number, field: "err" | "ok"): number {
    const machine = this.#machine;
    if (machine.count(thread) !== 1 || machine.api.lua_type(thread, 1) !== TYPE.string) {
      pushError(machine, thread, "ERR wrong number or type of arguments");
    } else if (field === "err") {
      const message = untilZero(machine.stringAt(machine.cell(thread, 1)));
      pushError(machine, thread, withErrorCode(message.replace(/^-/, "")));
    } else {
      machine.api.lua_createtable(thread, 0, 1);
      machine.api.lua_pushvalue(thread, 1);
      machine.setField(thread, "ok");
    }
    return 1;
  }

  #sha1hex(thread: number): number {
    const machine = this.#machine;
    if (machine.count(thread) !== 1) return this.#raise(thread, "wrong number of arguments");
    const hash = createHash("sha1").update(this.#text(thread, 1) ?? "", "latin1");
    machine.pushString(thread, hash.digest("hex"));
    return 1;
  }

  #log(thread: number): number {
    const { api } = this.#machine;
    const count = this.#machine.count(thread);
    if (count < 2) return this.#raise(thread, "redis.log() requires two arguments or more.");
    if (api.lua_isnumber(thread, 1) === 0) {
      return this.#raise(thread, "First argument must be a number (log level).");
    }
    const level = Math.trunc(api.lua_tonumber(thread, 1));
    if (!(level >= 0 && level <= 3)) return this.#raise(thread, "Invalid log level.");
    let message = "";
    for (let index = 2; index <= count && message.length < MAX_LOG_BYTES; index++) {
      const text = this.#text(thread, index);
      if (text !== undefined) message += index === 2 ? text : ` ${text}`;
    }
    this.#withHost(thread, (host) => host.log(level, message.slice(0, MAX_LOG_BYTES)));
    return 0;
  }

  #setResp(thread: number): number {
    if (this.#machine.count(thread) !== 1) {
      return this.#raise(thread, "redis.setresp() requires one argument.");
    }
    const version = Math.trunc(this.#machine.api.lua_tonumber(thread, 1));
    if (version !== 2 && version !== 3) return this.#raise(thread, "RESP version must be 2 or 3.");
    this.protocol = version;
    return 0;
  }

  /**
   * `redis.set_repl` only checks its argument: an unreplicated write would make replicas differ.
   */
  #setRepl(thread: number): number {
    if (this.#machine.count(thread) !== 1) {
      return this.#raise(thread, "redis.set_repl() requires one argument.");
    }
    const { api } = this.#machine;
    if ((api.toInt32(api.lua_tonumber(thread, 1)) & ~CONSTANTS.REPL_ALL) === 0) return 0;
    return this.#raise(
      thread,
      "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
    );
  }

  #boolean(thread: number, value: boolean): number {
    this.#machine.api.lua_pushboolean(thread, value ? 1 : 0);
    return 1;
  }

  /** Returns an argument as text, if it is a string or a number. */
  #text(thread: number, index: number): string | undefined {
    const machine = this.#machine;
    if (machine.api.lua_tolstring(thread, index, 0) === 0) return undefined;
    return machine.stringAt(machine.cell(thread, index));
  }

  #raise(thread: number, message: string): number {
    pushError(this.#machine, thread, `ERR ${message}`);
    return this.#machine.api.lua_error(thread);
  }

  #withHost<T>(thread: number, work: (host: ScriptHost) => T): T {
    invariant(this.host !== undefined, "Lua calls its host only during a run");
    let result: T;
    try {
      result = work(this.host);
    } catch (cause) {
      this.failure = new HostFailure("aborted", { cause });
      // Prefer to abort with a Lua error, which keeps the interpreter usable. That is safe only if
      // the script cannot catch the error.
      if (!this.#machine.scriptCanCatch) this.#raise(thread, "aborted");
      throw this.failure;
    }
    // Check the deadline here, because the host's work is not metered.
    this.#machine.checkDeadline();
    return result;
  }
}
