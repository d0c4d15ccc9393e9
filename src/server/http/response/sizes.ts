/** Measures responses for `kvnode top`, because the runtime does not report their size. */

import { Sampler } from "../../contracts/top/sampler.ts";

const SIZES = new WeakMap<Response, number | ((bytes: number) => void)>();

/** Adds a body, a chunk of it, or a number of bytes to the response's size. */
export function sized(response: Response, body: string | number): Response {
  if (Sampler.samplesInProcess === 0) return response;
  const bytes = typeof body === "string" ? Buffer.byteLength(body) : body;
  const known = SIZES.get(response) ?? 0;
  if (typeof known === "function") known(bytes);
  else SIZES.set(response, known + bytes);
  return response;
}

export function sizeOf(response: Response): number {
  const known = SIZES.get(response);
  return typeof known === "number" ? known : 0;
}

/** Reports the size of each later chunk of a streamed response. */
export function onChunk(response: Response, report: (bytes: number) => void): void {
  SIZES.set(response, report);
}
