/**
 * The options of a question, as data: each has its flag, a parser, and its default values, for a
 * whole run and with `--quick`. The help is made from them. They are read strictly: a typing error
 * must not measure something else.
 */
import { tmpdir } from "node:os";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { NotAllowed } from "../../src/config/setting.ts";
import { BenchError, EXIT_USAGE } from "./bench-error.ts";

export interface Choice<Value> {
  /** Undefined if only `--quick` changes the value. */
  readonly flag: Option | undefined;
  readonly usual: Value;
  readonly quick: Value;
}

export type Choices = Readonly<Record<string, Choice<unknown>>>;

/** The options that a question gets, by the names of its choices. */
export type Chosen<Of extends Choices> = {
  readonly [Name in keyof Of]: Of[Name] extends Choice<infer Value> ? Value : never;
};

interface Usual<Value> {
  readonly usual: Value;
  /** Default: as usual. */
  readonly quick?: Value;
  /** The text for the default value in the help; empty: not shown. */
  readonly shown?: string;
}

/** An option with a value. */
export function option<Value>(
  flags: string,
  text: string,
  parse: (text: string) => Value,
  { usual, quick = usual, shown }: Usual<NoInfer<Value>>,
): Choice<Value> {
  const flag = new Option(flags, text).argParser(parse);
  const told = shown ?? (Array.isArray(usual) ? usual.join(",") : undefined);
  return { flag: told === "" ? flag : flag.default(usual, told), usual, quick };
}

/** An option that is undefined by default. */
export function optional<Value>(
  flags: string,
  text: string,
  parse: (text: string) => Value,
): Choice<Value | undefined> {
  return { flag: new Option(flags, text).argParser(parse), usual: undefined, quick: undefined };
}

/** An option without a value; `--no-…` turns off what is usually on. */
export function flag(flags: string, text: string): Choice<boolean> {
  const usual = flags.startsWith("--no-");
  return { flag: new Option(flags, text), usual, quick: usual };
}

/** What `--quick` alone changes. */
export function extent<Value>(usual: Value, quick: NoInfer<Value>): Choice<Value> {
  return { flag: undefined, usual, quick };
}

/** The options that many questions have. */
export const common = {
  /** The parts of the question to measure; by default all of them. */
  only<Part extends string>(parts: readonly Part[]): Choice<readonly Part[]> {
    const text = `of ${parts.join(", ")}`;
    return option("--only <list>", text, nameList(parts), { usual: parts, shown: "all" });
  },
  /** Of each measured load. */
  seconds(text: string, usual: number, quick = usual): Choice<number> {
    return option("--seconds <count>", text, wholeNumber(1, 600), { usual, quick });
  },
  /** Of load before the first: the runtime still compiles then, and a new node is slow. */
  warmUpSeconds(text: string, usual: number, quick: number): Choice<number> {
    return option("--warm-up-seconds <count>", text, wholeNumber(0, 600), { usual, quick });
  },
  /** In each of them everything is measured once. */
  rounds(text: string, usual: number, quick: number): Choice<number> {
    return option("--rounds <count>", text, wholeNumber(1, 100), { usual, quick });
  },
  /** Directories are made in there, and removed in the end. */
  disk(text = "where the nodes' disks lie"): Choice<string> {
    return option("--disk <directory>", text, asIs, { usual: tmpdir() });
  },
  out(text: string, usual: string): Choice<string> {
    return option("--out <directory>", text, asIs, { usual });
  },
  /** By default another one each time. */
  seed(text: string): Choice<number> {
    const usual = Date.now() % 100_000;
    return option("--seed <number>", text, wholeNumber(0, 2 ** 32 - 1), { usual, shown: "" });
  },
};

/** A text as it is, such as a directory. */
export function asIs(text: string): string {
  return text;
}

/** Reads the arguments; undefined where help was asked for; throws BenchError for a bad one. */
export function readOptions<Of extends Choices>(
  { command: name, about, options }: { command: string; about: string; options: Of },
  args: readonly string[],
): Chosen<Of> | undefined {
  const command = new Command(`npm run ${name} --`)
    .description(about)
    .allowExcessArguments(false)
    .exitOverride()
    .configureOutput({ writeErr: () => {} });
  for (const each of Object.values(options)) if (each.flag) command.addOption(each.flag);
  try {
    command.parse(args, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return undefined;
    throw new BenchError(sentenceOf(error.message), EXIT_USAGE);
  }
  const extentOf = command.opts().quick === true ? "quick" : "usual";
  const chosen = Object.entries(options).map(([key, choice]) => {
    const given = choice.flag?.attributeName() ?? "";
    const isGiven = command.getOptionValueSource(given) === "cli";
    return [key, isGiven ? command.getOptionValue(given) : choice[extentOf]];
  });
  return Object.fromEntries(chosen) as Chosen<Of>;
}

/** Commander's message as one line that names the option, the value and what is allowed. */
function sentenceOf(message: string): string {
  const line = message.replace(/^error: /, "").replaceAll("\n", " ");
  const bad = /^option '(--[a-z-]+)[^']*' argument '(.*)' is invalid\. (.*)$/.exec(line);
  const sentence = bad === null ? line : `${bad[1]} "${bad[2]}": ${bad[3]}`;
  return sentence.endsWith(".") ? sentence : `${sentence}.`;
}

/** Turns a parser that throws NotAllowed into one for options, whose error names the option. */
export function parseOption<Value>(parse: (text: string) => Value): (text: string) => Value {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      if (!(error instanceof NotAllowed)) throw error;
      throw new InvalidArgumentError(error.message);
    }
  };
}

/** Reads a whole number in this range. */
export function wholeNumber(least: number, most: number): (text: string) => number {
  return parseOption((text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= least && value <= most) return value;
    throw new NotAllowed(`allowed is a whole number from ${least} to ${most}`);
  });
}

/** Reads `0,1,5` as numbers in rising order, each once. */
export function numberList(least: number, most: number): (text: string) => readonly number[] {
  const parse = wholeNumber(least, most);
  return (text) => {
    const numbers = text.split(",").map((part) => parse(part.trim()));
    return [...new Set(numbers)].sort((one, other) => one - other);
  };
}

/** Reads some of these names as `one,other`. */
export function nameList<Name extends string>(
  names: readonly Name[],
): (text: string) => readonly Name[] {
  return parseOption((text) =>
    text.split(",").map((part) => {
      const name = names.find((each) => each === part.trim());
      if (name === undefined) throw new NotAllowed(`allowed is a list of ${names.join(", ")}`);
      return name;
    }),
  );
}

/** Reads one of these names. */
export function oneOf<Name extends string>(names: readonly Name[]): (text: string) => Name {
  return parseOption((text) => {
    const name = names.find((each) => each === text);
    if (name === undefined) throw new NotAllowed(`allowed is ${names.join(" or ")}`);
    return name;
  });
}
