import { readSettings } from "#server/config/read-settings.ts";
import { SettingError } from "#server/config/setting.ts";

export type Texts = Readonly<Record<string, string>>;

/** The message with which these settings are refused. Fails if they are accepted. */
export function refusalOf(env: Texts, flags: Texts = {}): string {
  try {
    readSettings({ env, flags });
  } catch (error) {
    if (error instanceof SettingError) return error.message;
    throw error;
  }
  throw new Error(`expected a refusal of ${JSON.stringify({ env, flags })}`);
}
