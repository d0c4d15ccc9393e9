/**
 * Commands that describe the node. Every node reports itself as master, since all accept writes.
 */

import { SLOW_REQUESTS_KEPT } from "../../api/slow-log.ts";
import { DATABASES } from "../../entries/databases.ts";
import type { Client, Commands } from "../client.ts";
import { compileGlob } from "../glob.ts";
import type { Args } from "../parser.ts";
import { array, bulk, map, type Reply, verbatim } from "../reply.ts";
import { policyOf, sectionsOf } from "./info-sections.ts";

const EVERY_SECTION = ["default", "all", "everything"];

export const INFO: Commands = {
  info: { arity: -1, needs: "read", run: info },
  "config|get": { arity: -3, needs: "read", run: config },
  time: { arity: 1, needs: "read", run: time },
};

function info(args: Args, client: Client): Reply {
  const asked = args.slice(1).map((arg) => arg.toLowerCase());
  const wantsAll = asked.length === 0 || asked.some((name) => EVERY_SECTION.includes(name));
  const sections = Object.entries(sectionsOf(client))
    .filter(([name]) => wantsAll || asked.includes(name.toLowerCase()))
    .map(([name, fields]) => {
      const lines = Object.entries(fields).map((field) => `${field.join(":")}\r\n`);
      return `# ${name}\r\n${lines.join("")}`;
    });
  return verbatim(client.protocol, sections.join("\r\n"));
}

function config(args: Args, { server, protocol }: Client): Reply {
  const { memory } = server.service.status();
  const policy = policyOf(memory);
  const settings = {
    save: "",
    appendonly: server.durable ? "yes" : "no",
    appendfsync: "always",
    databases: DATABASES,
    timeout: 0,
    maxmemory: memory?.limitBytes ?? 0,
    "maxmemory-policy": policy,
    maxclients: server.maxConnections,
    "proto-max-bulk-len": server.maxValueBytes,
    port: server.port,
    "cluster-enabled": "no",
    "notify-keyspace-events": "",
    "slowlog-log-slower-than": Math.round(server.slowLog.thresholdMs * 1_000),
    "slowlog-max-len": SLOW_REQUESTS_KEPT,
  };
  const patterns = args.slice(2).map((arg) => compileGlob(arg.toLowerCase()));
  const asked = Object.entries(settings).filter(([name]) => patterns.some((fits) => fits(name)));
  return map(protocol, Object.fromEntries(asked.map(([name, is]) => [name, bulk(String(is))])));
}

export function time(): Reply {
  const nowMs = Date.now();
  return array([Math.floor(nowMs / 1_000), (nowMs % 1_000) * 1_000].map(String).map(bulk));
}
