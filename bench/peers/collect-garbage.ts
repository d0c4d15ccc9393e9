/** Preloaded while memory is measured: uncollected garbage would add 0 to 50 MB at random. */
setInterval(() => Bun.gc(true), 250).unref();
