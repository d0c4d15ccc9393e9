/** Applies CONFIG SET to a single node. A change lasts until the next start. */

import { roundBytes } from "#base/text/bytes.ts";
import { moreProcessMemory } from "#base/text/terms.ts";
import { toDataBytes, toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { NotAllowed } from "../../config/setting.ts";
import { IMMUTABLE } from "../../redis/resp/errors.ts";
import type { Configuration } from "../../redis/session/parts.ts";
import { REDIS_CLIENTS_MAX } from "../../serving/commands.ts";
import type { ExtensionParts } from "../../serving/extension.ts";
import { ANNOUNCING } from "../config/announce.ts";
import { type Changes, isDirective, readChange } from "../config/changes.ts";
import { scriptTimeoutOf } from "../config/limits.ts";
import {
  approximatedParameters,
  ignoredParameters,
  isIgnoredText,
  showSaveRules,
} from "../config/parameters.ts";
import type { Values } from "../config/read.ts";
import type { Saves } from "./saves.ts";
import type { Syncs } from "./syncs.ts";

interface Parts extends Pick<ExtensionParts, "node" | "server" | "connections"> {
  /**
   * The directives in effect. The object is changed in place, because error messages read it too.
   */
  readonly values: Values;
  readonly saves: Saves;
  readonly syncs: Syncs;
}

export class LiveConfig implements Configuration {
  readonly has = isDirective;
  readonly isText = isIgnoredText;
  readonly #parts: Parts;
  readonly #ignored: Record<string, string> = {};

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get parameters(): Configuration["parameters"] {
    const { values, saves, syncs, node } = this.#parts;
    return {
      ...this.#ignored,
      maxmemory: toDataBytes(node.memory.limitBytes),
      ...approximatedParameters(values),
      save: showSaveRules(saves.rules),
      rdbcompression: values.rdbcompression === false ? "no" : "yes",
      appendfsync: syncs.mode,
    };
  }

  isImplied(name: string): boolean {
    const { values, saves } = this.#parts;
    // Only an explicit `yes` applies to the last save too.
    return name === "rdbcompression" && values[name] === undefined && !saves.hasJoinedGroup;
  }

  prepare(name: string, value: string, refuse: (reason: string) => never): () => void {
    try {
      return this.#prepare(name, value);
    } catch (error) {
      if (error instanceof NotAllowed) refuse(error.reply);
      throw error;
    }
  }

  #prepare(name: string, value: string): () => void {
    if (this.#parts.saves.hasJoinedGroup) {
      throw new NotAllowed(
        `${IMMUTABLE}. This node has joined a group, so set it on each member at its start.`,
      );
    }
    if (ANNOUNCING.test(name) && this.#parts.server.discovery.mode === "cluster") {
      throw new NotAllowed(`${IMMUTABLE}. Set it when the node starts.`);
    }
    const changes = readChange(name, value);
    if (changes === undefined) {
      return () => Object.assign(this.#ignored, ignoredParameters([[name, value]]));
    }
    this.#check(changes);
    return () => this.#apply(changes);
  }

  #check({ maxmemory = 0, maxclients = 0 }: Changes): void {
    const bytesMax = toDataBytes(this.#parts.node.memory.processLimitBytes);
    if (maxmemory > bytesMax) {
      throw new NotAllowed(
        `this node has room for ${roundBytes(bytesMax)} of data; set at most ${bytesMax}, or ` +
          `${moreProcessMemory()} and restart the node`,
      );
    }
    if (maxclients > REDIS_CLIENTS_MAX) {
      throw new NotAllowed(
        "The operating system is not able to handle the specified number of clients, try with " +
          `${REDIS_CLIENTS_MAX}`,
      );
    }
  }

  #apply(changes: Changes): void {
    const { node, server, connections, saves, syncs, values } = this.#parts;
    const { memory, group } = node;
    const { maxmemory, maxclients, timeout, save, appendfsync } = changes;
    const { "maxmemory-policy": policy, "busy-reply-threshold": scriptMs } = changes;
    Object.assign(values, changes);
    if (maxmemory !== undefined) {
      memory.setLimit(maxmemory === 0 ? memory.processLimitBytes : toProcessBytes(maxmemory));
    }
    if (policy !== undefined) memory.setEviction(policy.nearest);
    // Eviction starts asynchronously, so it sees every setting of this CONFIG SET.
    if (maxmemory !== undefined || policy !== undefined) group.memorySettingsChanged();
    if (maxclients !== undefined) {
      server.clientLimits.connectionsMax = maxclients;
      connections.connectionsMax = maxclients;
    }
    if (timeout !== undefined) server.clientLimits.idleSeconds = timeout;
    if (save !== undefined) saves.rules = save;
    if (appendfsync !== undefined) syncs.mode = appendfsync;
    if (scriptMs !== undefined) server.scripts.parts.scriptTimeoutMs = scriptTimeoutOf(scriptMs);
  }
}
