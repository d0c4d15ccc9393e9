/** What ends a prefix for people: keys are named like paths, or with colons as in Redis. */
export const USUAL_DELIMITERS: readonly string[] = ["/", ":"];
