/** Reads a stream, and gives up when it stays silent. */

/**
 * The timeout is counted in ticks, so that the time a process spends suspended (Ctrl-Z) is not
 * mistaken for a silent sender.
 */
const TICKS = 10;

/** Throws `silence()` after waiting `timeoutMs` for data. The caller's time does not count. */
export async function* untilSilent(
  stream: ReadableStream<Uint8Array>,
  timeoutMs: number,
  silence: () => Error,
): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  let timer: NodeJS.Timeout | undefined;
  try {
    for (;;) {
      const { done, value } = await new Promise<Awaited<ReturnType<typeof reader.read>>>(
        (resolve, reject) => {
          let ticks = 0;
          timer = setInterval(() => {
            if (++ticks === TICKS) reject(silence());
          }, timeoutMs / TICKS);
          reader.read().then(resolve, reject);
        },
      );
      clearInterval(timer);
      if (done) return;
      yield value;
    }
  } finally {
    clearInterval(timer);
    reader.cancel().catch(() => {});
  }
}
