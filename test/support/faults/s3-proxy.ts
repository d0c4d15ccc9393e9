/** Stands in front of an S3 server, and lets a test change each request or its response. */

/** `forward` sends the request on, with the headers that it has at that time. */
export type S3Fault = (
  request: Request,
  forward: () => Promise<Response>,
) => Response | Promise<Response>;

export const NEVER = new Promise<never>(() => {});

export function s3Error(status: number, code: string): Response {
  return new Response(`<Error><Code>${code}</Code><Message>No.</Message></Error>`, { status });
}

/** Applies the fault to the first requests that match, and forwards all others. */
export function atFirst(times: number, matches: RegExp, fault: S3Fault): S3Fault {
  let left = times;
  return (request, forward) => {
    const isHit = matches.test(`${request.method} ${request.url}`) && left-- > 0;
    return isHit ? fault(request, forward) : forward();
  };
}

/** Sends the first half of the response, and then stalls or breaks the connection. */
export function halfBody(then: "stall" | "break"): S3Fault {
  return async (_, forward) => {
    const response = await forward();
    const bytes = await response.bytes();
    const body = new ReadableStream({
      start: (controller) => controller.enqueue(bytes.subarray(0, bytes.length / 2)),
      async pull(controller) {
        await (then === "stall" ? NEVER : Bun.sleep(20));
        controller.error();
      },
    });
    return new Response(body, response);
  };
}

export function startS3Proxy(endpoint: string, fault: S3Fault) {
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { method, headers } = request;
      const { pathname, search } = new URL(request.url);
      const body = /^(PUT|POST)$/.test(method) ? await request.bytes() : null;
      // The signature covers the Host header, which therefore stays.
      return fault(request, () => fetch(endpoint + pathname + search, { method, headers, body }));
    },
  });
  return { endpoint: server.url.origin, [Symbol.dispose]: () => void server.stop(true) };
}
