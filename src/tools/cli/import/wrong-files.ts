/** Explains what to do with common types of files that cannot be imported. */
import { kvnode, kvnodeAtNode } from "#base/text/terms.ts";
import type { ByteFile } from "./byte-file.ts";
import { WrongFile } from "./input-file.ts";

export const WORKBOOK = "this is a spreadsheet workbook; save the sheet as CSV UTF-8 first.";

function compressed(format: string, command: string): string {
  return `kvnode cannot decompress ${format}; run ${command} FILE | ${kvnodeAtNode("import -")}`;
}

/** A magic number in hex, or a pattern for the start of the file read as Latin-1. */
type Signature = readonly [magic: string | RegExp, message: string, at?: number];

const signatures = (): readonly Signature[] => [
  [/^file \S+ seq \d+ type [bhi]/, "this is a manifest of Redis's; name its directory instead."],
  [/^\{"kvnode":"backup"/, `this is a kvnode backup; use ${kvnode("restore")}.`],
  [
    "edda0ced",
    "this is a bbolt database, such as an etcd snapshot; restore it into etcd and import the " +
      'output of etcdctl get "" --prefix -w json.',
    16,
  ],
  [/^meta\.json\0/, "this is a Consul snapshot; import the output of consul kv export instead."],
  [/^ustar( {2})?\0/, "this is a tar archive; extract it and import one file at a time.", 257],
  [/^SQLite format 3\0/, "this is an SQLite database; export the table as CSV first."],
  [/^PGDMP/, "this is a PostgreSQL dump; export the table as CSV first."],
  ["5041523115", "this is a Parquet file; convert it to CSV or JSON Lines first."],
  [/^%PDF-/, "this is a PDF document; export the data as CSV or JSON instead."],
  [
    /^(\xef\xbb\xbf)?\s*<(\?xml|!doctype|html)/i,
    "this is HTML or XML, perhaps the error page of a download; kvnode imports CSV, TSV and JSON.",
  ],
  ["d0cf11e0", WORKBOOK],
  ["377abcaf", "this is a 7z archive; extract it and import the file inside."],
  ["526172211a07", "this is a RAR archive; extract it and import the file inside."],
  [/^BZh\d1AY&SY/, compressed("bzip2", "bunzip2 -c")],
  ["fd377a585a", compressed("xz", "xz -dc")],
  ["04224d18", compressed("lz4", "lz4 -dc")],
];

/** Throws WrongFile for a known kind of file that cannot be imported. */
export function refuseWrongFile(file: ByteFile): void {
  for (const [magic, message, at = 0] of signatures()) {
    const head = file.bytes(at, at + 128);
    const matches =
      typeof magic === "string"
        ? head.toString("hex").startsWith(magic)
        : magic.test(head.toString("latin1"));
    if (matches) throw new WrongFile(message);
  }
}
