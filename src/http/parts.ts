/** What apps are made from, and what their features are given. */

import type { ControllerService } from "../api/controller-service.ts";
import { FORWARDED_HEADER } from "../api/forward-port.ts";
import type { KeyService, KvService, Writes } from "../api/service.ts";
import type { Logger } from "../base/log.ts";
import type { Access } from "../security/access.ts";
import { scopeService, scopeWrites } from "../security/scope.ts";
import type { Token } from "../security/tokens.ts";
import { tokenOf } from "./access/caller.ts";
import type { ControllerMetrics } from "./controller/metrics.ts";
import type { Metrics } from "./metrics/metrics.ts";
import type { BodyLimits } from "./request/body.ts";
import type { Connections } from "./server/connections.ts";

export interface AppOptions<Service, Measures> {
  readonly service: Service;
  readonly logger: Logger;
  /** Longest value, in bytes of JSON text as UTF-8. */
  readonly maxValueBytes: number;
  /** Of large bodies that are being received. */
  readonly pendingBytes: number;
  /** How long another node may take to answer a call that is sent on to it. */
  readonly forwardTimeoutMs: number;
  /** Of the executable, for the description of the API. */
  readonly version: string;
  readonly metrics?: Measures;
  /** Of the server that this app answers for; undefined where none listens. */
  readonly connections?: Connections;
  /** Undefined where everybody gets in. */
  readonly access?: Access | undefined;
  /** Whether that server speaks TLS. */
  readonly overTls?: boolean;
}

interface Parts<Service, Measures> extends AppOptions<Service, Measures>, BodyLimits {
  readonly metrics: Measures;
}

/** Of a controller. */
export type ControllerParts = Parts<ControllerService, ControllerMetrics>;

/** Of a node of a group, or of a worker. */
export interface HttpParts extends Parts<KvService, Metrics> {
  readonly writes: Writes;
  /** Where others reach this node; undefined where nobody can. */
  readonly address?: string;
  /** Where calls are sent on: for the requests that another one has sent on. */
  readonly forwarded?: HttpParts;
}

/**
 * What answers this request. Where another node has sent it on, that is what this node has
 * itself: a request takes one step and never runs in a circle.
 */
export function partsFor(request: Request, parts: HttpParts): HttpParts {
  const { forwarded } = parts;
  return forwarded !== undefined && request.headers.has(FORWARDED_HEADER) ? forwarded : parts;
}

/** What calls on keys need. */
export interface KeyParts extends Pick<HttpParts, "writes" | "connections"> {
  readonly service: KeyService;
}

const SCOPED = new WeakMap<Token, KeyParts>();

/** As `partsFor`, and limited to the keys of the caller's token. */
export function keysFor(request: Request, parts: HttpParts): KeyParts {
  const token = parts.access && tokenOf(request);
  if (token === undefined) return partsFor(request, parts);
  let scoped = SCOPED.get(token);
  if (scoped === undefined) {
    const { service, writes } = parts;
    scoped = {
      ...parts,
      service: scopeService(service, token),
      writes: scopeWrites(writes, token),
    };
    SCOPED.set(token, scoped);
  }
  return scoped;
}

/** The same parts, with `sentHere` where calls are sent on. Who was asked first counts writes. */
export function withForwarded(parts: HttpParts): HttpParts {
  const here = parts.service.here ?? parts.service.partitioned?.here;
  if (here === undefined) return parts;
  return { ...parts, forwarded: { ...parts, service: here, writes: here } };
}
