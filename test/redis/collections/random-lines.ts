/** Building blocks for random commands on collections. `@a` stands for a key. */
import * as fc from "fast-check";
import type { Reference } from "../../support/processes/references.ts";

export type Words = fc.Arbitrary<string>;

/** A long name soon gives each member its own entry. Without any, a collection stays packed. */
export type Names = "long" | "short";

/** The commands of one type, and how to make their replies comparable; see ../allowances.md. */
export interface RandomCommands {
  /** The server that decides the replies, if Redis 7.4 lacks some of the commands. */
  readonly reference?: Reference;
  /** Their replies must not depend on timing or chance. */
  readonly command: Words;
  /** Commands that would wait outside MULTI. */
  readonly blocking?: Words;
  /** Replaces the commands for any type that are mixed in. */
  readonly generic?: Words;
  /** Reads everything in the key. */
  readonly dump: (key: string) => string;
  /** Commands that follow this one at both servers. */
  readonly after?: (line: string) => string[];
  /** Gives one form to the parts of replies that have several. */
  readonly normalized?: (reply: string, command: string, names: Names) => string;
}

export const of = (words: string): Words => fc.constantFrom(...words.split("|"));

export const line = (...parts: Words[]): Words => fc.tuple(...parts).map((all) => all.join(" "));

export const some = (part: Words, maxLength = 3): Words =>
  fc.array(part, { minLength: 1, maxLength }).map((all) => all.join(" "));

/** Makes a command likelier, so that collections grow. */
export const often = (arbitrary: Words, weight = 4) => ({ arbitrary, weight });

/** `@s` holds a string. */
export const key = of("@a|@a|@a|@a|@b|@b|@b|@c|@c|@s");

export const LONG = "\xe9".repeat(127);
/** Few enough to collide. The long ones lie around the length that an entry's key holds. */
export const member = fc.oneof(
  of("a|b|c|d|e|f|10|9||\xff\x00|\xc3\xa9"),
  of(`a|b|${LONG}x|${LONG}xa|${LONG}xb|${LONG}x\x00|${LONG}y:1`),
);

export const index = of(
  "0|0|1|2|3|7|-1|-1|-2|-5|99|-99|x|9223372036854775807|-9223372036854775808",
);
export const count = of("0|1|2|3|99|-1|x");

/** Around the longest value in a chunk of a list or stream, and above a small list. */
export const sized = fc.constantFrom(100, 247, 248, 256, 257, 2_100).map((n) => "\xe9".repeat(n));
