/** What Redis's configuration says about its files. */

/** A save is due when this many changes have been made, and the last save is this old. */
export interface SaveRule {
  readonly seconds: number;
  readonly changes: number;
}

export const DEFAULT_SAVE_RULES: readonly SaveRule[] = [
  { seconds: 3_600, changes: 1 },
  { seconds: 300, changes: 100 },
  { seconds: 60, changes: 10_000 },
];

/** The options of SHUTDOWN that decide about the RDB file. */
export type StopMode = "save" | "nosave" | "default";

/** `no` syncs once a second too. Each value also applies without `appendonly`. */
export type AppendFsync = "always" | "everysec" | "no";

export interface FileSettings {
  /** `dir`, as an absolute path. */
  readonly directory: string;
  readonly dbFilename: string;
  readonly saveRules: readonly SaveRule[];
  readonly appendOnly: boolean;
  readonly appendFsync?: AppendFsync | undefined;
  /** KVNODE_APPENDFSYNC, which also applies to a directory of release 0.8. */
  readonly appendFsyncVariable?: AppendFsync | undefined;
  readonly appendDirname: string;
  readonly appendFilename: string;
  /** `aof-load-truncated`: whether a torn last command is dropped instead of refused. */
  readonly loadsTruncated: boolean;
  /** Whether the operator has limited the memory. Otherwise Redis would evict no key. */
  readonly hasMaxMemory?: boolean;
  /** `shutdown-on-sigterm` and `shutdown-on-sigint`. */
  readonly stopModes: Readonly<Partial<Record<NodeJS.Signals, StopMode>>>;
}

export function stopModeOf(options: readonly string[] = []): StopMode {
  return options.find((option) => option === "save" || option === "nosave") ?? "default";
}

/** Whether Redis would store anything by itself. */
export function persists({ saveRules, appendOnly }: FileSettings): boolean {
  return appendOnly || saveRules.length > 0;
}
