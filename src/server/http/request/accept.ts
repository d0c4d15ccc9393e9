/** Reads `Accept` and `Accept-Encoding`. */

/** Whether the header lists `wanted` with a nonzero weight (RFC 9110). Wildcards do not count. */
export function accepts(header: string | null, wanted: string): boolean {
  return (header ?? "").split(",").some((range) => {
    const [type = "", ...parameters] = range.split(";").map((each) => each.trim().toLowerCase());
    return type === wanted && !parameters.some((each) => /^q=0(\.0*)?$/.test(each));
  });
}
