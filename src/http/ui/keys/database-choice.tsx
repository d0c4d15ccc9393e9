/** Selects the database, and marks those that have keys. */
import { useCallback, useEffect, useState } from "preact/hooks";
import type { DatabaseList } from "../../../api/answers.ts";
import { LAST_DATABASE } from "../../../base/databases.ts";
import { count } from "../../../base/words.ts";
import { navigate } from "../shell/use-route.ts";
import { usePlace } from "./place.ts";

const NUMBERS = Array.from({ length: LAST_DATABASE + 1 }, (_, db) => db);

export function DatabaseChoice() {
  const { ask, reads, database, tree, hrefWith } = usePlace();
  const [inUse, setInUse] = useState<DatabaseList["databases"]>([]);
  // It is not polled, because a worker has to ask all others about each database.
  const refresh = useCallback(async () => {
    const { ok, body } = await ask({ path: `${reads}/databases` });
    if (ok) setInUse((body as unknown as DatabaseList).databases);
  }, [ask, reads]);
  const isEmpty = tree.root.children?.length === 0;
  useEffect(() => void refresh(), [refresh, isEmpty]);

  function labelOf(db: number): string {
    const found = inUse.find((one) => one.db === db);
    if (found === undefined) return String(db);
    // The closed list shows the selected one, whose count would get stale beside the tree's.
    const isCounted = found.keys !== undefined && db !== database;
    return `${db} (${isCounted ? count(found.keys ?? 0, "key") : "has keys"})`;
  }

  const choose = (db: string) =>
    navigate(hrefWith({ db: db === "0" ? undefined : db, key: undefined, new: undefined }));
  return (
    <label class="keys-choice">
      Database
      <select
        value={database}
        onFocus={refresh}
        onChange={({ currentTarget }) => choose(currentTarget.value)}
      >
        {NUMBERS.map((db) => (
          <option key={db} value={db}>
            {labelOf(db)}
          </option>
        ))}
      </select>
    </label>
  );
}
