/** The file formats of import and export. */
import { Option } from "commander";

export const FILE_FORMATS = ["jsonl", "json", "csv", "tsv"] as const;
export type FileFormat = (typeof FILE_FORMATS)[number];

const BY_EXTENSION: Readonly<Record<string, FileFormat>> = {
  jsonl: "jsonl",
  ndjson: "jsonl",
  json: "json",
  csv: "csv",
  txt: "csv",
  tsv: "tsv",
  tab: "tsv",
};

/** Infers the format from the file extension. Returns undefined for an unknown extension. */
export function formatOfName(name: string): FileFormat | undefined {
  const plain = name.replace(/\.(gz|gzip|zst|zstd|br)$/i, "").toLowerCase();
  return BY_EXTENSION[/\.([a-z]+)$/.exec(plain)?.[1] ?? ""];
}

export function formatOption(): Option {
  return new Option("--format <format>", "the file format (default: from the extension)").choices(
    FILE_FORMATS,
  );
}
