/** What one process of a local cluster gets: a name, an address and its environment. */
import { join } from "node:path";
import { CommandError, EXIT } from "../../base/exit-code.ts";
import { invariant } from "../../base/invariant.ts";
import { withHttps } from "../../base/loopback.ts";
import { defaultAddress } from "../../config/address.ts";
import { readDirectory, readSettings } from "../../config/read-settings.ts";
import type { Role, Settings } from "../../config/settings.ts";
import { SETTINGS, type SettingName, settingNames } from "../../config/table.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

export interface NodePlan {
  readonly id: string;
  readonly address: string;
  /** Where it listens. */
  readonly host: string;
  readonly port: number;
  readonly redisPort?: number;
  /** The whole environment of its process. */
  readonly env: Readonly<Record<string, string>>;
}

/** Settings that tell nodes apart: never taken from the environment of the command. */
const OWN: readonly SettingName[] = [
  ...(["ROLE", "NODE_ID", "HOST", "PORT", "ADDRESS", "FOLLOWERS"] as const),
  ...(["MEMBERS", "CONTROLLER", "WORKERS", "REDIS_PORT"] as const),
];

/** A node's plan; `common` is for every node, its DATA_DIR the cluster's own directory. */
export function planNode(
  id: string,
  place: { host: string; port: number; role: Role },
  common: Readonly<Record<string, string>>,
): NodePlan {
  const { host, port, role } = place;
  const own = { ROLE: role, NODE_ID: id, HOST: host, PORT: String(port) };
  const { DATA_DIR: directory } = common;
  // An empty one is left for the settings to refuse.
  const data = directory?.trim() ? { DATA_DIR: join(readDirectory(directory, common), id) } : {};
  const env = { ...common, ...own, ...data };
  return { id, host, port, address: addressOf(place, common), env };
}

/** These nodes with a Redis port each, upwards from the one among the flags, if there is one. */
export function withRedisPorts(nodes: readonly NodePlan[], flags: Environment): NodePlan[] {
  if (flags.REDIS_PORT === undefined) return [...nodes];
  const first = Number(flags.REDIS_PORT);
  refusePortsOutside(
    first,
    nodes.length - 1,
    `${nodes.length} nodes from --redis-port ${first} on`,
  );
  return nodes.map((node, index) => {
    const redisPort = first + index;
    return { ...node, redisPort, env: { ...node.env, REDIS_PORT: String(redisPort) } };
  });
}

/** The URL by which clients call a port of a cluster with this environment. */
export function addressOf(place: { host: string; port: number }, env: Environment): string {
  const address = defaultAddress(place.host, place.port);
  return env.TLS_CERT === undefined ? address : withHttps(address);
}

/**
 * The environment without what tells nodes apart, under each setting's first name; `settings` are
 * those of the command's flags.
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
  // A client's own: no node needs them.
  delete shared.KVNODE_TOKEN;
  delete shared.KVNODE_TOKEN_FILE;
  shared.LOG_FORMAT = "json";
  return shared;
}

/** A node's settings as it will understand them; throws SettingError for a wrong one. */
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
  return settings.role === "controller" ? 0 : (settings.warmUpMs ?? 0);
}

/** Throws CommandError where the first port and `others` behind it are not all ports. */
export function refusePortsOutside(port: number, others: number, what: string): void {
  if (port >= 1 && port + others <= 65_535) return;
  throw new CommandError(`${what} need ports from 1 to 65535.`, EXIT.usage);
}

/** The settings that a person needs to start one of the nodes again by hand. */
export function settingsOf({ env }: NodePlan): string {
  const names = ["ROLE", "NODE_ID", "HOST", "PORT", "FOLLOWERS", "CONTROLLER"];
  // The node keeps by itself where the others are, unless it is one of a list.
  const isListed = env.FAILOVER_TIMEOUT !== undefined;
  const needless: readonly SettingName[] = isListed ? ["LOG_FORMAT"] : ["MEMBERS", "LOG_FORMAT"];
  const others = settingNames().filter((name) => ![...names, ...needless].includes(name));
  return [...names, ...others]
    .filter((name) => env[name] !== undefined && env[name] !== "")
    .map((name) => {
      // The shell that has started the cluster knows the secret.
      return `${name}=${name === "PEER_SECRET" ? `"$${name}"` : quoteForShell(env[name] ?? "")}`;
    })
    .join(" ");
}

function quoteForShell(text: string): string {
  return /^[\w@%+=:,./[\]-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
