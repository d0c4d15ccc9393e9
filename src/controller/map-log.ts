/**
 * Records the order in which assignments changed, so that a worker with a recent map gets only the
 * changes since then, without a scan of all partitions.
 */
export class MapLog {
  /** Parallel arrays, in version order. Only a partition's last entry is valid. */
  #versions: number[] = [];
  #partitions: number[] = [];
  /** The version at which each partition last changed, or 0. */
  readonly #latest: Float64Array;

  constructor(partitions: number) {
    this.#latest = new Float64Array(partitions);
  }

  /** Records that the partition changed in this map version. Versions must not decrease. */
  note(partition: number, version: number): void {
    this.#latest[partition] = version;
    this.#versions.push(version);
    this.#partitions.push(partition);
    if (this.#versions.length > 2 * this.#latest.length + 16) {
      this.#compact();
    }
  }

  /** Partitions that changed after this version of the map, each once. */
  since(version: number): number[] {
    const changed: number[] = [];
    for (let index = this.#firstAfter(version); index < this.#versions.length; index++) {
      const partition = this.#partitions[index] as number;
      if (this.#latest[partition] === this.#versions[index]) {
        changed.push(partition);
      }
    }
    return changed;
  }

  #firstAfter(version: number): number {
    let low = 0;
    let high = this.#versions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#versions[middle] as number) <= version) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  #compact(): void {
    const kept = this.#versions.flatMap((version, index) => {
      const partition = this.#partitions[index] as number;
      return this.#latest[partition] === version ? [{ version, partition }] : [];
    });
    this.#versions = kept.map((entry) => entry.version);
    this.#partitions = kept.map((entry) => entry.partition);
  }
}
