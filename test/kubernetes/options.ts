/** The options of `npm run test:kubernetes`. */
import { resolve } from "node:path";
import { Command, InvalidArgumentError, Option } from "commander";
import { parseOptions, UsageError } from "../support/runner/script.ts";
import type { Image, Previous } from "./release.ts";
import { SCENARIOS } from "./scenarios.ts";

export interface Options {
  readonly context: string;
  readonly image: Image;
  readonly nextTag?: string;
  readonly previous?: Previous;
  readonly only?: readonly string[];
  readonly keep?: boolean;
}

interface PreviousFlags {
  readonly previousChart?: string;
  readonly previousTag?: string;
}

/** Returns undefined for `--help`, and throws a UsageError on bad input. */
export function readOptions(args: readonly string[]): Options | undefined {
  const names = [...new Set(SCENARIOS.map(({ name }) => name))];
  const command = new Command("npm run test:kubernetes --")
    .description(
      "Installs the chart in a new namespace, and does what operators do while clients write. " +
        "It cordons machines, so use a cluster for tests, with three workers.",
    )
    .option("--context <name>", "the cluster's context in your kubeconfig (required)")
    .option("--image <name:tag>", "a kvnode image that the cluster can run (required)", parseImage)
    .option("--next-tag <tag>", "the tag to upgrade to (default: change only a setting)")
    .option("--previous-chart <path>", "the chart of the last release, to upgrade from")
    .option("--previous-tag <tag>", "the tag of that release's image")
    .addOption(new Option("--only <names...>", "run only these scenarios").choices(names))
    .option("--keep", "do not delete the namespace at the end");
  const options = parseOptions<Partial<Options> & PreviousFlags>(command, args);
  if (options === undefined) return undefined;
  const { context, image } = options;
  // To kubectl and Helm, an empty name means the current context.
  if (!context?.trim()) {
    throw new UsageError(
      "Name a cluster for tests with --context: the scenarios drain machines, so they never " +
        "default to the current context.",
    );
  }
  if (!image) throw new UsageError("Name the image to test with --image, such as kvnode:test.");
  return { ...options, context, image, ...readPrevious(options) };
}

function readPrevious(options: PreviousFlags & Pick<Options, "only">): Pick<Options, "previous"> {
  const { previousChart, previousTag: tag, only } = options;
  if (only?.includes("previous") === false) return {};
  if (previousChart && tag) return { previous: { chart: resolve(previousChart), tag } };
  throw new UsageError(
    "Name the chart and image of the last release with --previous-chart and --previous-tag, or " +
      "select other scenarios with --only.",
  );
}

function parseImage(text: string): Image {
  const [, repository, tag] = /^([^\s,@]+):([\w.-]+)$/.exec(text) ?? [];
  if (repository && tag) return { repository, tag };
  throw new InvalidArgumentError("Expected a name and a tag, such as kvnode:test.");
}
