/** Translates the settings of `kvnode serve` for `kvnode redis-server`. */
import { mkdirSync } from "node:fs";
import { IN_MEMORY } from "#base/process/data-names.ts";
import { SETTINGS } from "#server/config/table.ts";

/** DATA_DIR becomes Redis's `dir`, which this creates. Without it, the node saves nothing. */
export function asRedisServer(settings: Readonly<Record<string, string>>) {
  const { DATA_DIR, REDIS_PORT = "0", TLS_CERT, TLS_KEY = "", ...others } = settings;
  const args = ["redis-server", "--port", TLS_CERT ? "0" : REDIS_PORT];
  if (TLS_CERT) {
    args.push("--tls-port", REDIS_PORT, "--tls-auth-clients", "no");
    args.push("--tls-cert-file", TLS_CERT, "--tls-key-file", TLS_KEY);
  }
  if (DATA_DIR && DATA_DIR !== IN_MEMORY) {
    mkdirSync(DATA_DIR, { recursive: true });
    args.push("--dir", DATA_DIR, "--appendonly", "yes");
  } else args.push("--save", "");
  const env: Record<string, string> = {};
  for (const [name, value] of Object.entries(others)) {
    env[name in SETTINGS ? `KVNODE_${name}` : name] = value;
  }
  return { args, env };
}
