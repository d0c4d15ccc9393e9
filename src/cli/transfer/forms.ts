/** The forms in which entries stand in files, and how one tells them. */
import { Option } from "commander";

export const FORMS = ["jsonl", "json", "csv", "tsv"] as const;
export type Form = (typeof FORMS)[number];

const BY_ENDING: Readonly<Record<string, Form>> = {
  ...{ jsonl: "jsonl", ndjson: "jsonl", json: "json" },
  ...{ csv: "csv", txt: "csv", tsv: "tsv", tab: "tsv" },
};

/** By the file's name; undefined where it says nothing. */
export function formOfName(name: string): Form | undefined {
  const plain = name.replace(/\.(gz|gzip|zst|zstd|br)$/i, "").toLowerCase();
  return BY_ENDING[/\.([a-z]+)$/.exec(plain)?.[1] ?? ""];
}

export function formOption(): Option {
  return new Option("--format <form>", "what the file is (default: as its name says)").choices(
    FORMS,
  );
}
