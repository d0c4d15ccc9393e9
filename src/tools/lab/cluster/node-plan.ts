/** The plan for one process of a local cluster: its name, address and environment. */
import { join } from "node:path";
import { withHttps } from "#base/endpoints/loopback.ts";
import { invariant } from "#base/invariant.ts";
import { IN_MEMORY } from "#base/process/data-names.ts";
import { defaultAddress } from "#server/config/address.ts";
import { readDirectory, readSettings } from "#server/config/read-settings.ts";
import type { Role } from "#server/config/row.ts";
import type { Environment } from "#server/config/setting.ts";
import type { Settings } from "#server/config/settings.ts";
import { SETTINGS, type SettingName, settingNames } from "#server/config/table.ts";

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

/** The settings that identify a node, in the order in which `settingsOf` prints them. */
const IDENTITY: readonly SettingName[] = ["ROLE", "HOST", "PORT", "FOLLOWERS", "CONTROLLER"];
const OWN = [...IDENTITY, "NODE_ID", "ADDRESS", "MEMBERS", "WORKERS"];

/** Nodes with logins need a peer secret, and nobody outside this cluster has to know it. */
const OWN_SECRET = crypto.randomUUID();

/** Per-node settings, which are never inherited from the command's environment. */
function isOwn(name: SettingName): boolean {
  if (name === "REDIS_DISCOVERY") return false;
  // A local cluster must not join the controllers of a real one.
  return OWN.includes(name) || name.startsWith("CONTROLLER_STORE") || name.startsWith("REDIS_");
}

/** Plans one node. `common` applies to all nodes, and its DATA_DIR is the cluster's directory. */
export function planNode(
  id: string,
  place: { host: string; port: number; role: Role },
  common: Readonly<Record<string, string>>,
): NodePlan {
  const { host, port, role } = place;
  const own = { ROLE: role, NODE_ID: id, HOST: host, PORT: String(port) };
  const directory = directoryOf(common);
  const DATA_DIR = directory ? join(directory, id) : IN_MEMORY;
  const env = { ...common, ...own, DATA_DIR };
  return { id, host, port, address: addressOf(place, common), env };
}

/** Unlike a single node, a cluster runs in memory unless it is given a directory. */
export function directoryOf(shared: Environment): string | undefined {
  return shared.DATA_DIR === undefined ? undefined : readDirectory(shared.DATA_DIR, shared);
}

/** The URL of a port for clients. It uses https if the environment enables TLS. */
export function addressOf(place: { host: string; port: number }, env: Environment): string {
  const address = defaultAddress(place.host, place.port);
  return env.TLS_CERT === undefined ? address : withHttps(address);
}

/** The environment without per-node settings. Flags override variables and their aliases. */
export function sharedEnvironment({
  flags,
  environment,
}: Record<"flags" | "environment", Environment>) {
  const shared: Record<string, string> = {};
  for (const [name, text] of Object.entries(environment)) {
    if (text !== undefined) shared[name] = text;
  }
  for (const name of settingNames()) {
    const aliases = SETTINGS[name].aliases;
    const own = isOwn(name);
    const flag = own ? undefined : flags[name];
    if (own || flag !== undefined) {
      for (const alias of [name, ...aliases]) delete shared[alias];
    }
    if (flag !== undefined) shared[name] = flag;
  }
  // These are client credentials, which no node needs.
  delete shared.KVNODE_TOKEN;
  delete shared.KVNODE_TOKEN_FILE;
  shared.LOG_FORMAT = "json";
  const hasLogins = (shared.TOKENS_FILE ?? shared.REQUIREPASS) !== undefined;
  if (hasLogins && shared.PEER_SECRET_FILE === undefined) shared.PEER_SECRET ??= OWN_SECRET;
  return shared;
}

/** Parses a node's settings as the node will. Throws SettingError for an invalid one. */
export function readPlanned<R extends Role>(
  env: Environment,
  roles: readonly R[],
): Extract<Settings, { readonly role: R }> {
  const { settings } = readSettings({ env });
  invariant(roles.includes(settings.role as R), "a planned node has its role");
  return settings as Extract<Settings, { readonly role: R }>;
}

/** The variable assignments needed to restart a node by hand. Its name goes into `--node-id`. */
export function settingsOf({ env }: NodePlan): string {
  const needless: SettingName[] = ["NODE_ID", "LOG_FORMAT"];
  // A node stores its members' addresses, so it needs MEMBERS only with automatic failover.
  if (env.FAILOVER_TIMEOUT === undefined) needless.push("MEMBERS");
  const others = settingNames().filter((name) => !needless.includes(name));
  return [...new Set([...IDENTITY, ...others])]
    .filter((name) => env[name] !== undefined && env[name] !== "")
    .map((name) => {
      // Do not print a secret. The shell that started the cluster already has it.
      return `${name}=${SETTINGS[name].secret ? `"$${name}"` : quoteForShell(env[name] ?? "")}`;
    })
    .join(" ");
}

function quoteForShell(text: string): string {
  return /^[\w@%+=:,./[\]-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
