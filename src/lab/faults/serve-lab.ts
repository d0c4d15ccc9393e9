/** Serves the laboratory's page beside the nodes, so that it outlives each of them. */
import type { Server } from "bun";
import { printNote } from "../../cli/output.ts";
import type { NodePlan } from "../cluster/node-plan.ts";
import { findTakenPorts } from "../cluster/ports.ts";
import { lessonsApi } from "../lessons/api.ts";
import { labApi } from "./lab-api.ts";
import type { LabHandler } from "./lab-handler.ts";
import type { LocalLab } from "./local-lab.ts";

/** Makes a server of the page's parts and these handlers; it refuses who is not to be here. */
export type LabPage = (
  handlers: readonly LabHandler[],
) => (request: Request) => Response | Promise<Response>;

/** Only this machine reaches it, wherever the nodes listen. */
const HOST = "127.0.0.1";
const PORTS_TRIED = 20;
/** A node may take its time to stop. */
const IDLE_SECONDS = 60;

export interface LabOptions {
  /** The page takes the first free port behind this one and those of the nodes. */
  readonly above: number;
  /** Their Redis ports may not be open yet, and are not for the page. */
  readonly nodes: readonly NodePlan[];
  readonly page: LabPage;
  /** The nodes keep their data on disk. */
  readonly keepsData: boolean;
  /** The nodes have TLS, tokens or a secret; the page has none of them. */
  readonly guarded: boolean;
}

export interface ServedLab {
  /** Undefined where the cluster runs without the page. */
  readonly url: string | undefined;
  stop(): Promise<void>;
}

export function serveLab(lab: LocalLab, options: LabOptions): ServedLab {
  const { above, page, keepsData, guarded } = options;
  if (guarded) {
    printNote(
      "kvnode cluster: the page of faults is off, since it would be a way around TLS, tokens " +
        "and the secret; start without them to get it.",
    );
    return { url: undefined, stop: async () => {} };
  }
  const ended = new AbortController();
  const fetch = page([labApi(lab), lessonsApi(lab, { keepsData, ended: ended.signal })]);
  const server = listen(above + lab.nodes.length, options.nodes, fetch);
  if (server === undefined) {
    printNote("kvnode cluster: no port is free for the page of faults; the nodes run without it.");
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
    ...{ hostname: HOST, port, fetch },
    ...{ development: false, reusePort: false, idleTimeout: IDLE_SECONDS },
  });
}
