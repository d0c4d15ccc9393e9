/** Serves the lab's console from the parent process, so that it stays up when any node fails. */
import type { Server } from "bun";
import { printNote } from "../../cli/output.ts";
import type { NodePlan } from "../cluster/node-plan.ts";
import { findTakenPorts } from "../cluster/ports.ts";
import { lessonsApi } from "../lessons/api.ts";
import { labApi } from "./lab-api.ts";
import type { LabHandler } from "./lab-handler.ts";
import type { LocalLab } from "./local-lab.ts";

/** Builds a request handler from the page's assets and these handlers, with its access checks. */
export type LabPage = (
  handlers: readonly LabHandler[],
  lab: Pick<LocalLab, "partitioned" | "nodes">,
) => (request: Request) => Response | Promise<Response>;

/** The page is only reachable from this machine, regardless of where the nodes listen. */
const HOST = "127.0.0.1";
const PORTS_TRIED = 20;
/** Stopping a node can take a while. */
const IDLE_SECONDS = 60;

export interface LabOptions {
  /** The first of the nodes' ports. The page uses the first free port after them. */
  readonly above: number;
  /** The page must avoid their Redis ports, which may not be open yet. */
  readonly nodes: readonly NodePlan[];
  readonly page: LabPage;
  /** Whether the nodes store their data on disk. */
  readonly keepsData: boolean;
  /** Whether the nodes use TLS, tokens or a peer secret. The page supports none of these. */
  readonly guarded: boolean;
}

export interface ServedLab {
  /** Undefined if the cluster runs without the page. */
  readonly url: string | undefined;
  stop(): Promise<void>;
}

export function serveLab(lab: LocalLab, options: LabOptions): ServedLab {
  const { above, page, keepsData, guarded } = options;
  if (guarded) {
    printNote(
      "kvnode cluster: faults and lessons are disabled, because they would bypass TLS, " +
        "tokens and the peer secret. Start without them to enable them.",
    );
    return { url: undefined, stop: async () => {} };
  }
  const ended = new AbortController();
  const fetch = page([labApi(lab), lessonsApi(lab, { keepsData, ended: ended.signal })], lab);
  const server = listen(above + lab.nodes.length, options.nodes, fetch);
  if (server === undefined) {
    printNote("kvnode cluster: no port is free for the lab, so faults and lessons are off.");
  }
  return {
    url: server === undefined ? undefined : `http://${HOST}:${server.port}/`,
    stop: async () => {
      ended.abort();
      await server?.stop(true);
    },
  };
}

function listen(
  first: number,
  nodes: readonly NodePlan[],
  fetch: ReturnType<LabPage>,
): Server<undefined> | undefined {
  const ports = Array.from({ length: PORTS_TRIED }, (_, index) => first + index);
  const port = ports
    .filter((one) => nodes.every(({ redisPort }) => redisPort !== one))
    .find((one) => one <= 65_535 && findTakenPorts(HOST, [one]).length === 0);
  if (port === undefined) return undefined;
  return Bun.serve({
    hostname: HOST,
    port,
    fetch(request, server) {
      // The proxy has its own time limits, and deleting a large prefix may take minutes.
      if (request.url.includes("/via/")) server.timeout(request, 0);
      return fetch(request);
    },
    development: false,
    reusePort: false,
    idleTimeout: IDLE_SECONDS,
  });
}
