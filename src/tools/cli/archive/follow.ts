/** `kvnode backup --follow`: keeps an archive until the process is stopped; see DESIGN.md. */
import { catchStopSignals } from "#base/process/stop-signals.ts";
import type { ClientOptions } from "../options/client-options.ts";
import { Archiver, TICK_MS } from "./archiver.ts";
import { Catalog } from "./catalog.ts";
import { openChanges } from "./leader-changes.ts";
import { storeAt } from "./store.ts";

export async function follow(place: string, options: ClientOptions, keepMs: number): Promise<void> {
  const stopped = catchStopSignals();
  const catalog = new Catalog(place, storeAt(place));
  await catalog.refresh();
  await catalog.store.checkWritable();
  const archiver = new Archiver(catalog, (group, at) => openChanges(options, group, at), keepMs);
  const timer = setInterval(() => archiver.tick(), TICK_MS);
  try {
    await Promise.race([stopped, archiver.failure]);
    await Promise.race([archiver.stop(), archiver.failure]);
  } finally {
    clearInterval(timer);
    // A stream or a deletion may still run, and either can be cut off anywhere.
    setTimeout(() => process.exit(), TICK_MS).unref();
  }
}
