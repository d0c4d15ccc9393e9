import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ByteFile } from "#tools/cli/import/byte-file.ts";
import { unpack } from "#tools/cli/import/unpack.ts";
import { saveAs } from "#tools/cli/transfer/save-as.ts";
import { temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

test.each(["gz", "zst"])("a flipped bit in a .%s export is detected", async (end) => {
  const file = join(makeDirectory(), `keys.csv.${end}`);
  // Random bytes are stored uncompressed, so only a checksum can reveal the change.
  const content = randomBytes(4_096);
  await saveAs(file, [content]);
  const saved = readFileSync(file);
  using cleanup = new DisposableStack();
  const unpacked = () => unpack({ name: file, bytes: new ByteFile(saved) }, cleanup);
  expect(Buffer.concat([...(await unpacked()).bytes.chunks()])).toEqual(content);
  saved.writeUInt8(saved.readUInt8(2_000) ^ 1, 2_000);
  await expect(unpacked()).rejects.toThrow("damaged");
});
