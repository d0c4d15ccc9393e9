/** What the runs with an archive have reached. */
export const NO_ARCHIVE = {
  archives: 0,
  marks: 0,
  bases: 0,
  /** Bases that were taken while the previous generation went on. */
  overlappingBases: 0,
  /** Marks with changes, more than a second after the previous one. */
  gaps: 0,
  flushLines: 0,
  /** Restores to a random time, and those that were refused for a gap. */
  restores: 0,
  refusedRestores: 0,
  /** Rollbacks and forced elections after which the group lacked archived writes. */
  archivedLosses: 0,
  undos: 0,
  undoneKeys: 0,
  skippedKeys: 0,
  /** Skipped keys that a client wrote only while the undo ran. */
  racedKeys: 0,
};

export type ArchiveSums = typeof NO_ARCHIVE;
