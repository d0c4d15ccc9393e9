/** A setting that reaches no consumer fails the type checker, which names the setting. */
import type { LoggerOptions } from "#base/logging/log-output.ts";
import type { ShareSettings } from "#base/memory/shares.ts";
import type { ControllerOptions } from "#core/controller/controller.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import type { WorkerSettings } from "#core/worker/worker.ts";
import type { resolveEtcd } from "#server/config/controller-store.ts";
import type { Role } from "#server/config/row.ts";
import type { resolveSecurity } from "#server/config/security.ts";
import type { Settings } from "#server/config/settings.ts";
import type { SETTINGS, SettingName } from "#server/config/table.ts";
import type { MetricsOptions } from "#server/http/metrics/metrics.ts";
import type { AppOptions } from "#server/http/parts.ts";
import type { ListenOptions } from "#server/http/server/server.ts";
import type { RedisListenerOptions } from "#server/redis/connection/listener.ts";
import type { DiscoveryOptions } from "#server/redis/discovery/discovery.ts";
import type { endpointOf } from "#server/redis/discovery/endpoint.ts";
import type { NotifierParts } from "#server/redis/pubsub/notifier.ts";
import type { ScriptsParts } from "#server/redis/scripts/scripts.ts";

/** The fields that are not optional. Only for those is a missing value a type error. */
type Needs<Options> = Options extends unknown
  ? keyof { [Key in keyof Options as Options extends Record<Key, unknown> ? Key : never]: 0 }
  : never;

/** The consumers of settings in every role. The strings are read by name in src/server/serving. */
type InProcess =
  Needs<LoggerOptions | ListenOptions<unknown> | AppOptions<unknown, unknown>> | "dataDirectory";

type InReplica =
  | Needs<RedisListenerOptions | ScriptsParts | NotifierParts | DiscoveryOptions>
  | Needs<Parameters<typeof endpointOf>[0]>
  | "slowlogThresholdMs"
  | "maxConnections"
  | "disabledCommands"
  | "warmUpMs";

interface Consumed {
  leader: InProcess | InReplica | Needs<NodeSettings>;
  follower: Consumed["leader"];
  worker: InProcess | InReplica | Needs<WorkerSettings> | "controllers";
  controller: InProcess | Needs<ControllerOptions>;
}

/** The settings without a field, which these functions put into a group. */
type Grouped = keyof (Parameters<typeof resolveSecurity>[0] & Parameters<typeof resolveEtcd>[0]);

type Rows = typeof SETTINGS;
type FieldOf<Row> = Row extends { field: infer Field extends string } ? Field : never;
type RolesOf<Row> = Row extends { roles: readonly (infer Own extends Role)[] } ? Own : Role;

/** The fields that a consumer needs in one of the row's roles, and that no other row has. */
type FieldsFor<Name extends SettingName> = Exclude<
  Consumed[RolesOf<Rows[Name]>],
  FieldOf<Rows[Exclude<SettingName, Name>]>
>;

type Unconsumed = {
  [Name in SettingName]: Rows[Name] extends { field: string }
    ? Rows[Name] extends { field: FieldsFor<Name> }
      ? never
      : Name
    : Exclude<Name, Grouped>;
}[SettingName];

/** These fields are optional, because a controller or a group has no such setting. */
type Optional =
  | keyof ShareSettings
  | Exclude<keyof MetricsOptions, "events">
  | keyof Pick<AppOptions<unknown, unknown>, "maxMemoryBytes">
  | keyof Pick<NodeSettings, "rebalanceBytesPerSecond">;

type Unsupplied = Exclude<Optional, Needs<Settings>>;

type None<Names extends never> = Names;

/** If this fails, see docs/develop/recipes.md#add-a-setting. Templates make it show the names. */
export type Checks = [None<`${Unconsumed}`>, None<`${Unsupplied}`>];
