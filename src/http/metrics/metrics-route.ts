/** `GET /metrics`: current metrics in the Prometheus text format. */
import { Elysia } from "elysia";
import { describeRoute } from "../openapi/openapi.ts";
import type { ControllerParts, HttpParts } from "../parts.ts";
import { NO_STORE } from "../response/answers.ts";

/** The metrics route of a group member or a worker. */
export function metricsRoute({ service, metrics, connections, stalls }: HttpParts) {
  return exposition(metrics.contentType, 'kvnode_writes_total{outcome="acknowledged"} 42', () => {
    const [status, counters] = [service.status(), service.counters?.()];
    const { ready } = service.readiness();
    return metrics.render({
      status,
      ready,
      counters,
      connections: connections?.counts(),
      stalls: stalls?.(),
    });
  });
}

/** The metrics route of a controller. */
export function controllerMetricsRoute({ service, metrics, stalls }: ControllerParts) {
  return exposition(metrics.contentType, 'kvnode_workers{status="up"} 4', () =>
    metrics.render(service, stalls?.()),
  );
}

function exposition(contentType: string, example: string, render: () => Promise<string>) {
  const headers = { "content-type": contentType, "cache-control": NO_STORE };
  return new Elysia({ name: "metrics" }).get(
    "/metrics",
    async () => new Response(await render(), { headers }),
    {
      detail: describeRoute({
        tag: "operation",
        summary: "Get Prometheus metrics",
        answers: {
          200: {
            description: "The Prometheus text format, version 0.0.4.",
            contentType: "text/plain",
            schema: { type: "string" },
            example,
          },
        },
      }),
    },
  );
}
