/**
 * Benchmark options as data: a flag, a parser, and defaults for a full run and for `--quick`.
 * Parsing is strict, so that a typo cannot silently change what is measured.
 */
import { tmpdir } from "node:os";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { NotAllowed } from "#server/config/setting.ts";
import { BenchError, EXIT_USAGE } from "./bench-error.ts";

export interface Choice<Value> {
  /** Undefined if only `--quick` changes the value. */
  readonly flag: Option | undefined;
  readonly usual: Value;
  readonly quick: Value;
}

export type Choices = Readonly<Record<string, Choice<unknown>>>;

/** The parsed values of a set of options. */
export type Chosen<Of extends Choices> = {
  readonly [Name in keyof Of]: Of[Name] extends Choice<infer Value> ? Value : never;
};

interface Usual<Value> {
  readonly usual: Value;
  /** Default: the same as `usual`. */
  readonly quick?: Value;
  /** How the help shows the default; an empty string hides it. */
  readonly shown?: string;
}

export function option<Value>(
  flags: string,
  text: string,
  parse: (text: string) => Value,
  { usual, quick = usual, shown }: Usual<NoInfer<Value>>,
): Choice<Value> {
  const flag = new Option(flags, text).argParser(parse);
  const defaultText = shown ?? (Array.isArray(usual) ? usual.join(",") : undefined);
  return { flag: defaultText === "" ? flag : flag.default(usual, defaultText), usual, quick };
}

/** An option that is undefined by default. */
export function optional<Value>(
  flags: string,
  text: string,
  parse: (text: string) => Value,
): Choice<Value | undefined> {
  return { flag: new Option(flags, text).argParser(parse), usual: undefined, quick: undefined };
}

/** An option without a value. A `--no-…` flag defaults to true. */
export function flag(flags: string, text: string): Choice<boolean> {
  const usual = flags.startsWith("--no-");
  return { flag: new Option(flags, text), usual, quick: usual };
}

/** A flag that has no effect, and is accepted only so that existing scripts keep working. */
export function ignored(flags: string): Choice<boolean> {
  return { flag: new Option(flags).hideHelp(), usual: false, quick: false };
}

/** A hidden option that is refused with this advice, unless it has the value that is `left`. */
export function withdrawn(flags: string, advice: string, left?: string): Choice<unknown> {
  const choice = optional(flags, advice, (text) => {
    if (text !== left) throw new InvalidArgumentError(advice);
  });
  choice.flag?.hideHelp();
  return choice;
}

type Range = readonly [least: number, most: number];
type Defaults<Value> = readonly [usual: Value, quick?: Value];

export function integer(flags: string, text: string, range: Range, defaults: Defaults<number>) {
  const [usual, quick = usual] = defaults;
  return option(flags, text, wholeNumber(...range), { usual, quick });
}

/** The defaults are written as on the command line, such as `1,5,15`. */
export function integers(flags: string, text: string, range: Range, defaults: Defaults<string>) {
  const [usual, quick = usual] = defaults;
  const parse = numberList(...range);
  return option(flags, text, parse, { usual: parse(usual), quick: parse(quick) });
}

/** An option that selects some of these names. */
export function names<Name extends string>(
  flags: string,
  text: string,
  all: readonly Name[],
  usual: readonly NoInfer<Name>[] = all,
): Choice<readonly Name[]> {
  const help = `${text}: ${all.join(", ")}`;
  return option(flags, help, nameList(all), usual === all ? { usual, shown: "all" } : { usual });
}

/** A value that has no flag and depends only on `--quick`. */
export function extent<Value>(usual: Value, quick: NoInfer<Value>): Choice<Value> {
  return { flag: undefined, usual, quick };
}

/** Options that several benchmarks share. */
export const common = {
  only<Part extends string>(parts: readonly Part[]): Choice<readonly Part[]> {
    return names("--only <list>", "parts to run", parts);
  },
  seconds(text: string, usual: number, quick = usual): Choice<number> {
    return option("--seconds <count>", text, wholeNumber(1, 600), { usual, quick });
  },
  warmUpSeconds(text: string, usual: number, quick: number): Choice<number> {
    return option("--warm-up-seconds <count>", text, wholeNumber(0, 600), { usual, quick });
  },
  rounds(text: string, usual: number, quick: number): Choice<number> {
    return option("--rounds <count>", text, wholeNumber(1, 100), { usual, quick });
  },
  disk(): Choice<string> {
    return option("--disk <directory>", "parent directory for the nodes' data", asIs, {
      usual: tmpdir(),
    });
  },
  redis(text: string): Choice<string> {
    return option("--redis <file>", `${text}; TEST_REDIS_7 sets the default`, asIs, {
      usual: process.env.TEST_REDIS_7 ?? "redis-server",
    });
  },
  out(text: string, usual: string): Choice<string> {
    return option("--out <directory>", text, asIs, { usual });
  },
  seed(text: string): Choice<number> {
    const usual = Date.now() % 100_000;
    return option("--seed <number>", text, wholeNumber(0, 2 ** 32 - 1), { usual, shown: "" });
  },
};

export function asIs(text: string): string {
  return text;
}

/** Returns undefined for `--help`; throws BenchError for an invalid argument. */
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

/** Rewrites Commander's message as one line with the option, the value and the rule. */
function sentenceOf(message: string): string {
  const line = message.replace(/^error: /, "").replaceAll("\n", " ");
  const bad = /^option '(--[a-z-]+)[^']*' argument '(.*)' is invalid\. (.*)$/.exec(line);
  const sentence = bad === null ? line : `${bad[1]} "${bad[2]}": ${bad[3]}`;
  return sentence.endsWith(".") ? sentence : `${sentence}.`;
}

/** Adapts a parser that throws NotAllowed, so that the error names the option. */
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

export function wholeNumber(least: number, most: number): (text: string) => number {
  return parseOption((text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= least && value <= most) return value;
    throw new NotAllowed(`must be a whole number from ${least} to ${most}`);
  });
}

/** Parses `0,1,5` into a sorted list without duplicates. */
export function numberList(least: number, most: number): (text: string) => readonly number[] {
  const parse = wholeNumber(least, most);
  return (text) => {
    const numbers = text.split(",").map((part) => parse(part.trim()));
    return [...new Set(numbers)].sort((one, other) => one - other);
  };
}

function nameList<Name extends string>(names: readonly Name[]): (text: string) => readonly Name[] {
  return parseOption((text) =>
    text.split(",").map((part) => {
      const name = names.find((each) => each === part.trim());
      if (name === undefined) throw new NotAllowed(`must be a list of ${names.join(", ")}`);
      return name;
    }),
  );
}

export function oneOf<Name extends string>(names: readonly Name[]): (text: string) => Name {
  return parseOption((text) => {
    const name = names.find((each) => each === text);
    if (name === undefined) throw new NotAllowed(`must be ${names.join(" or ")}`);
    return name;
  });
}
