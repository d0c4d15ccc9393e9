/** The tokens that a node accepts, from the last valid version of TOKENS_FILE. */

import type { Cancel } from "#base/clock.ts";
import type { Logger } from "#base/logging/log.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Grant } from "#core/contracts/requests/operations.ts";
import { type FileText, pollFiles } from "./poll-files.ts";
import {
  formatTokenLine,
  hashOfToken,
  parseTokens,
  type TokenLine,
  TokensFileError,
} from "./tokens-file.ts";

/** How often an unusable file is logged again, so that the alert keeps firing until it is fixed. */
const REMIND_MS = 600_000;

/** A client's token. It stays the same object as long as its line in the file is unchanged. */
export interface Token extends TokenLine, Grant {
  /** Aborts when the line is changed or removed. */
  readonly revoked: AbortSignal;
  /**
   * The commands that `acl` allows regardless of their arguments. This set serves code that has no
   * access to the command table. It contains `@all` if all commands are allowed, and `@read` or
   * `@write` if all non-dangerous key commands of that kind are allowed.
   */
  readonly allowed?: ReadonlySet<string>;
}

interface Admitted {
  readonly token: Token;
  readonly revocation: AbortController;
}

export class Tokens implements Disposable {
  readonly #path: string;
  readonly #logger: Logger;
  readonly #clock = new Owner(systemClock);
  #cancelReminder: Cancel | undefined;
  /** Keyed by hash. Undefined until a valid file has been loaded. */
  #admitted: ReadonlyMap<string, Admitted> | undefined;

  constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
    pollFiles(this.#clock, [path], ([text = ""]) => this.#load(text));
  }

  /** The lookup compares hashes, so its timing reveals nothing about any token. */
  find(presented: string): Token | undefined {
    return this.#admitted?.get(hashOfToken(presented))?.token;
  }

  [Symbol.dispose](): void {
    this.#clock.end();
  }

  #load(text: FileText): void {
    this.#cancelReminder?.();
    try {
      this.#admit(linesOf(text));
    } catch (error) {
      if (!(error instanceof TokensFileError)) throw error;
      const holds =
        this.#admitted === undefined
          ? "all clients are rejected"
          : "the last valid version stays in effect";
      const reason = `${this.#path}: ${error.message}; until then ${holds}.`;
      this.#logger.error("tokens.unusable", { reason });
      this.#cancelReminder = this.#clock.after(REMIND_MS, () => this.#load(text));
    }
  }

  #admit(lines: readonly TokenLine[]): void {
    const gone = new Map(this.#admitted);
    const admitted = new Map<string, Admitted>();
    const added: string[] = [];
    for (const line of lines) {
      const before = gone.get(line.hash);
      if (before !== undefined && formatTokenLine(before.token) === formatTokenLine(line)) {
        admitted.set(line.hash, before);
        gone.delete(line.hash);
      } else {
        const revocation = new AbortController();
        admitted.set(line.hash, { token: { ...line, revoked: revocation.signal }, revocation });
        added.push(describe(line));
      }
    }
    this.#admitted = admitted;
    for (const { revocation } of gone.values()) revocation.abort();
    const removed = [...gone.values()].map(({ token }) => describe(token));
    if (added.length + removed.length === 0) return;
    this.#logger.info("audit", {
      who: "TOKENS_FILE",
      from: this.#path,
      what: "tokens",
      asked: { added, removed },
      outcome: "done",
    });
  }
}

function linesOf(text: FileText): TokenLine[] {
  if (typeof text !== "string") {
    throw new TokensFileError(
      `it can't be read (${text.unreadable}): create it with kvnode token create, and make ` +
        "it readable for this user",
    );
  }
  if (text === "") {
    throw new TokensFileError(
      "it is empty and may be half written: to allow no tokens, put a # in it",
    );
  }
  return parseTokens(text);
}

function describe({ name, role, prefix }: TokenLine): string {
  return `${name} (${role}${prefix === "" ? "" : `, ${prefix}`})`;
}
