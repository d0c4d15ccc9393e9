/**
 * The real servers that kvnode is compared with. Redis 7.4 decides whatever it has, Redis 8 the
 * newer commands, options and reply fields, and Valkey its own commands.
 */
import { has } from "../runner/needs.ts";

const { TEST_REDIS_7 = "redis-server" } = process.env;
const { TEST_REDIS_8 = "redis-server", TEST_VALKEY = "valkey-server" } = process.env;

/** .ci/install-tools.sh sets the variables. `version` matches what `--version` prints. */
export const REFERENCES = {
  "Redis 7.4": { program: TEST_REDIS_7, need: "redis-7.4", version: / v=7\.4\./ },
  // DELEX came with 8.4.
  "Redis 8": { program: TEST_REDIS_8, need: "redis-8", version: /^Redis .*v=8\.([4-9]|\d\d)/ },
  Valkey: { program: TEST_VALKEY, need: "valkey-9", version: / v=9\./ },
};

export type Reference = keyof typeof REFERENCES;

const installed = new Map<Reference, boolean>();

export function hasReference(reference: Reference = "Redis 7.4"): boolean {
  const { program, need, version } = REFERENCES[reference];
  const isPresent =
    installed.get(reference) ??
    (Bun.which(program) !== null &&
      version.test(`${Bun.spawnSync([program, "--version"]).stdout}`));
  installed.set(reference, isPresent);
  return has(need, isPresent);
}
