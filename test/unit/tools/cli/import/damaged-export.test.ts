import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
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
  expect(unpack(file, saved).bytes).toEqual(content);
  saved.writeUInt8(saved.readUInt8(2_000) ^ 1, 2_000);
  expect(() => unpack(file, saved)).toThrow("damaged");
});
