/** How clients name a database. core/entries/keys/databases.ts says how a node stores its keys. */

/** Databases are numbered from 0 to this. */
export const LAST_DATABASE = 15;

/** Reads a database's number. Returns undefined if the text is not one. */
export function parseDatabase(text: string): number | undefined {
  return /^\d{1,2}$/.test(text) && Number(text) <= LAST_DATABASE ? Number(text) : undefined;
}

const ON_KEYS = /^(?:\/via\/[^/]+)?\/(?:kv|batch|settle|usage|watch|dump)(?:[/?]|$)/;

/** Adds `db` to the path of a request on keys. It is left out for database 0, the default. */
export function inDatabase(path: string, database: number): string {
  if (database === 0 || !ON_KEYS.test(path)) return path;
  return `${path}${path.includes("?") ? "&" : "?"}db=${database}`;
}
