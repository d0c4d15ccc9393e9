/** Reads one number from a node's reports. The result is NaN if the report lacks it. */

/** `name` includes the labels, exactly as `/metrics` prints them. */
export function metricIn(metrics: string, name: string): number {
  const line = metrics.split("\n").find((each) => each.startsWith(`${name} `));
  return Number(line?.slice(name.length));
}

/** A whole number in a reply to INFO. */
export function numberInInfo(info: unknown, field: string): number {
  return Number(new RegExp(`^${field}:(\\d+)`, "m").exec(String(info))?.[1]);
}
