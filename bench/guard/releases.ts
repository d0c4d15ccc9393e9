/** The commit of each release, oldest first, as in docs/reference/releases.md. */
export const RELEASES = {
  "0.1": "c7471e3",
  "0.2": "d57c9d0",
  "0.3": "84dc74a3",
  "0.4": "62582fbd",
  "0.5": "e7eb7e23",
  "0.6": "e07af5e2",
  "0.7": "4a6292cc",
  "0.8": "bcdcccc8",
  "0.9": "49a14e18",
  "1.0.0-rc.1": "fbaf4474",
  "1.0.0-rc.2": "31da1d44f",
  "1.0.0-rc.3": "9dec11bb4",
} as const;

export type Version = keyof typeof RELEASES;
