/** Earlier releases have only database 0, and would take the keys of the others for internal. */
import { refusal } from "../base/errors.ts";
import { databaseOf } from "../entries/databases.ts";

/** Throws `upgrade_first` unless all of these keys are in database 0. */
export function checkFirstDatabase(named: readonly { readonly key: string }[]): void {
  if (named.every(({ key }) => databaseOf(key) === 0)) return;
  throw refusal(
    "upgrade_first",
    "Databases other than 0 need this release on every node; upgrade or start the remaining " +
      "nodes, or use database 0.",
  );
}
