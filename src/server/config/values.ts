/** The values of a node's settings, with the types that the table gives them. */

import type { Role, Setting } from "./row.ts";
import { concerns, SETTINGS, type SettingName, settingNames } from "./table.ts";

type Rows = typeof SETTINGS;
type ValueOf<Name extends SettingName> = ReturnType<Rows[Name]["parse"]>;

/** The values that were set explicitly, before defaults and cross-setting checks. */
export type Parsed = { -readonly [Name in SettingName]?: ValueOf<Name> };

/** A row's field, if the row applies to all of these roles. */
type FieldOf<Row, Roles> = Row extends { field: infer Field extends string }
  ? [Roles] extends [Row extends { roles: readonly (infer Own)[] } ? Own : Role]
    ? Field
    : never
  : never;

/** The settings that all of these roles have. A setting without a default may be undefined. */
export type SettingsOf<Roles extends Role> = {
  readonly [Name in SettingName as FieldOf<Rows[Name], Roles>]:
    | ValueOf<Name>
    | (Rows[Name] extends { default: unknown } ? never : undefined);
};

/** Returns each setting's given value, or else its default. resolve.ts adds the computed ones. */
export function settingsOf<Roles extends Role>(role: Roles, parsed: Parsed): SettingsOf<Roles> {
  const fields = settingNames().flatMap((name) => {
    const row: Setting = SETTINGS[name];
    return row.field && concerns(name, role) ? [[row.field, parsed[name] ?? row.default]] : [];
  });
  return Object.fromEntries(fields);
}
