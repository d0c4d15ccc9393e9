/** `GET /metrics`: current metrics in the Prometheus text format. */
import type { ControllerHttpParts, HttpParts } from "../parts.ts";
import { NO_STORE } from "../response/answers.ts";
import { rawRoute } from "../route.ts";

export function metricsRoute({ service, metrics, connections, stalls }: HttpParts) {
  return exposition('kvnode_writes_total{outcome="acknowledged"} 42', () =>
    metrics.render({
      status: service.status(),
      counters: service.counters?.(),
      ready: service.readiness().ready,
      connections: connections?.counts(),
      stalls: stalls?.(),
    }),
  );
}

export function controllerMetricsRoute({ service, metrics, stalls }: ControllerHttpParts) {
  return exposition('kvnode_workers{status="up"} 4', () => metrics.render(service, stalls?.()));
}

function exposition(example: string, render: () => Promise<string>) {
  const type = "text/plain; version=0.0.4; charset=utf-8";
  const headers = { "content-type": type, "cache-control": NO_STORE };
  const description = "The Prometheus text format, version 0.0.4.";
  const answer = { description, contentType: "text/plain", example };
  const doc = { tag: "operation", summary: "Get Prometheus metrics", answer };
  return rawRoute("GET /metrics", doc, async () => new Response(await render(), { headers }));
}
