/** `kvnode import`: writes the entries of a file, or the keys of a running Redis. */

import { type Command, Option } from "commander";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { type FollowOptions, followRedis } from "../import/follow/follow.ts";
import type { FileImportOptions } from "../import/import-file.ts";
import { importRedis } from "../import/redis/import-redis.ts";
import { addKeyOptions, parseCount } from "../options/client-options.ts";
import { durationOption } from "../options/writes.ts";
import { formatOption } from "../transfer/formats.ts";

interface ImportOptions extends FileImportOptions, FollowOptions {
  readonly from?: string;
  readonly follow?: boolean;
}

export function addImport(program: Command): void {
  const command = program
    .command("import")
    .summary("import keys from a file or a running Redis")
    .description(
      "Imports Redis's RDB and append-only files, whose databases keep their numbers, and " +
        "CSV, TSV, JSON or JSON Lines, including the output of kvnode list --json, " +
        "etcdctl get -w json and consul kv export. The whole file is checked before anything is " +
        "written. With --from, copies the keys of a running Redis and their TTLs. An " +
        "interrupted import is safe to rerun. With --follow, applications may keep writing to " +
        "Redis: stop them, press Ctrl-C, and start them at kvnode.",
    )
    .argument("[file]", "the file, compressed or not, Redis's directory, or - for standard input")
    .option("--dry-run", "show the first entries, let --node check all, and write nothing")
    .option("--skip-unsupported", "accept that some keys or function libraries are left out");
  const fileOptions = addFileOptions(command);
  addFromOptions(command)
    .addOption(new Option("--follow", "keep the copy current until Ctrl-C").conflicts("dryRun"))
    .option("--replace", "with --follow, remove the keys here that Redis does not have")
    .action((file: string | undefined, options: ImportOptions) => {
      const hasNode = command.getOptionValueSource("node") !== "default";
      const isForTables = (option: Option) =>
        ![undefined, "rdb"].includes(command.getOptionValue(option.attributeName()));
      return runImport(file, { ...options, hasNode }, fileOptions.find(isForTables)?.long);
    });
  addKeyOptions(command, [
    kvnode("import users.csv --dry-run"),
    kvnode("import users.csv --key-column id --value-column email"),
    kvnode("import old.csv --encoding windows-1252"),
    `etcdctl get "" --prefix -w json | ${kvnode("import -")}`,
    kvnode("import dump.rdb"),
    kvnode("import /var/lib/redis/appendonlydir"),
    kvnode("import --from redis://127.0.0.1:6379/0"),
    kvnode("import --from redis://127.0.0.1:6379/3 --db 3"),
    kvnode("import --from redis://old-redis:6379 --follow --node db1:5000"),
  ]);
}

/** Adds the options that name a Redis port. */
export function addFromOptions(command: Command): Command {
  return command
    .option(
      "--from <url>",
      "redis[s]://[user:password@]host[:port][/db] or unix:///path[?db=N] (env: REDISCLI_AUTH)",
    )
    .option("--from-ca <file>", "the CA certificate of a rediss:// server")
    .option("--from-cert <file>", "a client certificate for a rediss:// server")
    .option("--from-key <file>", "the private key of --from-cert");
}

function addFileOptions(command: Command): Option[] {
  const first = command.options.length;
  command
    .addOption(formatOption("rdb"))
    .option("--encoding <name>", "for text that is not UTF-8, such as windows-1252")
    .option("--key-column <name>", "the column or JSON field with the keys (default: key)")
    .option("--value-column <name>", "the column or JSON field with the values (default: value)")
    .option("--ttl-column <name>", "the column or JSON field with the TTLs (default: ttl)")
    .option("--no-ttl-column", "ignore a column named ttl")
    .option("--skip-lines <count>", "ignore this many lines at the top", parseCount(0, 1_000_000))
    .option("--plain-object", "store each member of a JSON object, even if it looks like an export")
    .addOption(durationOption("--lease-ttl <duration>", "the TTL for etcd keys that have a lease"));
  return command.options.slice(first).map((option) => option.conflicts("from"));
}

/** `tableFlag` is a flag that the user gave and that applies only to CSV, TSV and JSON, if any. */
async function runImport(file: string | undefined, options: ImportOptions, tableFlag?: string) {
  const { from, follow, replace } = options;
  // Caught here because a message about a missing file would repeat the password.
  if (file !== undefined && /^(unix|(redis|valkey)(s|[+-]\w+)?):\/\//i.test(file)) {
    throw new UsageError("To import from Redis, put --from before its URL.");
  }
  if (replace && !follow) throw new UsageError("--replace needs --follow.");
  if (follow && from === undefined)
    throw new UsageError("--follow needs --from redis://HOST:PORT.");
  if (from !== undefined && file === undefined) {
    return follow ? followRedis(from, options) : importRedis(from, options);
  }
  if (from !== undefined || file === undefined) {
    throw new UsageError(
      "Specify one source: a file, - for standard input, or --from redis://HOST:PORT.",
    );
  }
  // Loaded lazily, because the parsers would slow down the start of every other command.
  const { openInput } = await import("../import/open-input.ts");
  using cleanup = new DisposableStack();
  const input = await openInput(file, options.format, cleanup);
  if ("bytes" in input) {
    const { importFile } = await import("../import/import-file.ts");
    return await importFile(input, options);
  }
  if (tableFlag) throw new UsageError(`${tableFlag} does not apply to Redis's files; remove it.`);
  const { importRedisFiles } = await import("../import/redis-files/import-files.ts");
  return await importRedisFiles(file, input.redis, options);
}
