/** Services that were written for another image. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { readConfig } from "#server/redis-server/config/read.ts";
import { parseArguments } from "#server/redis-server/config/syntax.ts";
import { translate } from "#server/redis-server/config/translate.ts";
import { checkImage } from "#server/redis-server/image.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const directory = temporaryDirectories();
const BITNAMI = "bitnami/redis/data/dump.rdb";
const OVERRIDES = "opt/bitnami/redis/mounted-etc/overrides.conf";
const PASSWORD = { REDIS_PASSWORD: "plum" };

function check(file: string, line: string, variables: object) {
  const root = directory();
  mkdirSync(dirname(join(root, file)), { recursive: true });
  writeFileSync(join(root, file), "");
  const env = { KVNODE_IN_IMAGE: "1", KVNODE_PROTECTED_MODE: "no", ...variables };
  const config = readConfig(parseArguments(line.split(" ").filter(Boolean)), undefined, root);
  return checkImage({ config, env, isOpen: translate(config, env).settings.security.isOpen }, root);
}

test.each([
  [BITNAMI, "", PASSWORD, "add --dir /bitnami/redis/data --appendonly yes --requirepass PASSWORD"],
  [BITNAMI, "--dir bitnami", {}, "add --dir /bitnami/redis/data --appendonly yes to"],
  [BITNAMI, "--dir bitnami/redis/data", PASSWORD, "add --requirepass"],
  ["bitnami/valkey/data/dump.rdb", "--requirepass plum", {}, "--dir /bitnami/valkey/data"],
  ["bitnami/other", "", {}, "mount the volume at /data"],
  ["opt/bitnami/secret", "", { VALKEY_PASSWORD_FILE: "secret" }, "add --requirepass"],
  [OVERRIDES, "", {}, "name the configuration file"],
  ["redis-stack.conf", "--requirepass plum", {}, '"redis-server /redis-stack.conf"'],
])("the image refuses /%s with the arguments %j", (file, line, variables, advice) => {
  expect(() => check(file, line, variables)).toThrow(advice);
});

test.each([
  [BITNAMI, "--dir bitnami/redis/data --appendonly yes --requirepass plum", PASSWORD],
  [BITNAMI, "", { ...PASSWORD, KVNODE_IN_IMAGE: "" }],
  [OVERRIDES, OVERRIDES, {}],
  ["redis-stack.conf", "redis-stack.conf", {}],
  ["redis-stack.conf", "--include redis-stack.conf", {}],
  ["dump.rdb", "--requirepass plum", PASSWORD],
  ["dump.rdb", "", { REDIS_PASSWORD: "" }],
])("/%s is accepted with the arguments %j and the variables %j", (file, line, variables) => {
  expect(check(file, line, variables)).toBeUndefined();
});

test("REDIS_PASSWORD alone gets a warning", () => {
  expect(check("dump.rdb", "", PASSWORD)).toStartWith("REDIS_PASSWORD has no effect");
});
