/** The plan for one process of a local cluster: its name, address and environment. */

import { join } from "node:path";
import { UsageError } from "../../base/exit-code.ts";
import { invariant } from "../../base/invariant.ts";
import { withHttps } from "../../base/loopback.ts";
import { defaultAddress } from "../../config/address.ts";
import { readDirectory, readSettings } from "../../config/read-settings.ts";
import type { Role } from "../../config/row.ts";
import type { Settings } from "../../config/settings.ts";
import { SETTINGS, type SettingName, settingNames } from "../../config/table.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface NodePlan {
  readonly id: string;
  readonly address: string;
  /** The interface that it listens on. */
  readonly host: string;
  readonly port: number;
  readonly redisPort?: number;
  /** The complete environment of its process. */
  readonly env: Readonly<Record<string, string>>;
}

/** Per-node settings, which are never inherited from the command's environment. */
const OWN: readonly SettingName[] = [
  ...(["ROLE", "NODE_ID", "HOST", "PORT", "ADDRESS", "FOLLOWERS"] as const),
  ...(["MEMBERS", "CONTROLLER", "WORKERS", "REDIS_PORT"] as const),
  // A local cluster must not join the controllers of a real one.
  ...(["CONTROLLER_STORE", "CONTROLLER_STORE_CA"] as const),
  ...(["CONTROLLER_STORE_CERT", "CONTROLLER_STORE_KEY"] as const),
];

/** Plans one node. `common` applies to all nodes, and its DATA_DIR is the cluster's directory. */
export function planNode(
  id: string,
  place: { host: string; port: number; role: Role },
  common: Readonly<Record<string, string>>,
): NodePlan {
  const { host, port, role } = place;
  const own = { ROLE: role, NODE_ID: id, HOST: host, PORT: String(port) };
  const { DATA_DIR: directory } = common;
  // An empty DATA_DIR is passed on unchanged, so that settings validation rejects it.
  const data = directory?.trim() ? { DATA_DIR: join(readDirectory(directory, common), id) } : {};
  const env = { ...common, ...own, ...data };
  return { id, host, port, address: addressOf(place, common), env };
}

/** Gives the nodes consecutive Redis ports, starting at `--redis-port` if that is set. */
export function withRedisPorts(nodes: readonly NodePlan[], flags: Environment): NodePlan[] {
  if (flags.REDIS_PORT === undefined) return [...nodes];
  const first = Number(flags.REDIS_PORT);
  refusePortsOutside(
    first,
    nodes.length - 1,
    `${nodes.length} nodes starting at --redis-port ${first}`,
  );
  return nodes.map((node, index) => {
    const redisPort = first + index;
    return { ...node, redisPort, env: { ...node.env, REDIS_PORT: String(redisPort) } };
  });
}

/** The URL of a port for clients. It uses https if the environment enables TLS. */
export function addressOf(place: { host: string; port: number }, env: Environment): string {
  const address = defaultAddress(place.host, place.port);
  return env.TLS_CERT === undefined ? address : withHttps(address);
}

/**
 * Returns the environment without the per-node settings. `settings` come from the command's flags,
 * and override variables of the same name or an alias.
 */
export function sharedEnvironment(
  settings: Environment,
  environment: Environment,
): Record<string, string> {
  const shared: Record<string, string> = {};
  for (const [name, text] of Object.entries(environment)) {
    if (text !== undefined) shared[name] = text;
  }
  for (const name of settingNames()) {
    const aliases = SETTINGS[name].aliases;
    const own = OWN.includes(name);
    const flag = own ? undefined : settings[name];
    if (own || flag !== undefined) {
      for (const alias of [name, ...aliases]) delete shared[alias];
    }
    if (flag !== undefined) shared[name] = flag;
  }
  // These are client credentials, which no node needs.
  delete shared.KVNODE_TOKEN;
  delete shared.KVNODE_TOKEN_FILE;
  shared.LOG_FORMAT = "json";
  return shared;
}

/** Parses a node's settings as the node will. Throws SettingError for an invalid one. */
export function readPlanned<R extends Role>(
  env: Environment,
  roles: readonly R[],
): Extract<Settings, { readonly role: R }> {
  const { settings } = readSettings({ env });
  invariant(
    roles.some((role) => role === settings.role),
    "a planned node has its role",
  );
  return settings as Extract<Settings, { readonly role: R }>;
}

/** How long the node warms up before it opens its ports. */
export function warmUpMsOf({ env }: NodePlan): number {
  if (env.WARM_UP === undefined) return 0;
  const { settings } = readSettings({ env });
  return settings.role === "controller" ? 0 : settings.warmUpMs;
}

/** Throws CommandError unless `port` and the next `others` ports are all valid port numbers. */
export function refusePortsOutside(port: number, others: number, what: string): void {
  if (port >= 1 && port + others <= 65_535) return;
  throw new UsageError(`${what} do not fit in the port range 1 to 65535.`);
}

/** The variable assignments needed to restart a node by hand. */
export function settingsOf({ env }: NodePlan): string {
  const names = ["ROLE", "NODE_ID", "HOST", "PORT", "FOLLOWERS", "CONTROLLER"];
  // A node stores its members' addresses, so it needs MEMBERS only with automatic failover.
  const isListed = env.FAILOVER_TIMEOUT !== undefined;
  const needless: readonly SettingName[] = isListed ? ["LOG_FORMAT"] : ["MEMBERS", "LOG_FORMAT"];
  const others = settingNames().filter((name) => ![...names, ...needless].includes(name));
  return [...names, ...others]
    .filter((name) => env[name] !== undefined && env[name] !== "")
    .map((name) => {
      // Do not print the secret. The shell that started the cluster already has it.
      return `${name}=${name === "PEER_SECRET" ? `"$${name}"` : quoteForShell(env[name] ?? "")}`;
    })
    .join(" ");
}

function quoteForShell(text: string): string {
  return /^[\w@%+=:,./[\]-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
