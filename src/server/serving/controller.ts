/** Runs a controller process until it is asked to stop. */

import { atMost, unlessAborted } from "#base/clock.ts";
import { refusal } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import { systemRandom } from "#base/random.ts";
import { Owner } from "#base/scheduling/owner.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { ControllerService } from "#core/contracts/interfaces/controller-service.ts";
import type { ControllerStore } from "#core/contracts/interfaces/controller-store.ts";
import { Controller } from "#core/controller/controller.ts";
import { ElectedController } from "#core/controller/election/service.ts";
import { ControllerView } from "#core/controller/service.ts";
import { EtcdStore } from "#core/storage/etcd/store.ts";
import {
  type ControllerFile,
  hasControllerStore,
  openControllerStore,
} from "#core/storage/sqlite-controller.ts";
import { version } from "../../../package.json";
import type { EtcdSettings } from "../config/controller-store.ts";
import { withListeningPort } from "../config/read-settings.ts";
import type { ControllerSettings } from "../config/settings.ts";
import { createControllerApp } from "../http/controller/app.ts";
import { ControllerMetrics } from "../http/metrics/controller.ts";
import { errorAnswer } from "../http/response/answers.ts";
import { injectFaults } from "../transport/detour.ts";
import { adviceForController, CHECK_FILES_EVERY_MS, FileGuard } from "./file-guard.ts";
import { logStrayFiles } from "./load-storage.ts";
import { type Application, type ServeInput, serveProcess } from "./process.ts";
import { Rescue } from "./rescue.ts";
import { ControllerRecords } from "./rescue-controller.ts";
import { failStartup, startupStep } from "./start-failure.ts";

const SYSTEM = { clock: systemClock, random: systemRandom };
/**
 * How long a stopping controller waits to give up its lead in etcd. If that fails, its lease
 * expires.
 */
const STEP_DOWN_MS = 1_500;
const STARTING = "The controller is connecting to etcd; try again in a few seconds.";

/** Throws CommandError if the port, the directory or a setting is unusable. */
export function serveController(options: ServeInput<ControllerSettings>): Promise<void> {
  const { configured, logger, onLinkRules } = options;
  injectFaults(onLinkRules);
  return serveProcess({
    ...options,
    requestMsMax: configured.replicationTimeoutMs,
    whileStarting: () => errorAnswer(refusal("controller_unavailable", STARTING)),
    async start({ port, connections, security, stalls, stopping, closeLast }) {
      const settings = withListeningPort(configured, port);
      if (configured.etcd !== undefined) security.certificates.watchEtcd(configured.etcd);
      const parts = { settings, logger, closeLast };
      const { service, clusterId, ...application } =
        configured.etcd === undefined
          ? startupStep(() => startEmbedded(parts))
          : await unlessAborted(stopping, startOnEtcd(parts, configured.etcd)).catch(failStartup);
      security.identity.source = { groupId: clusterId };
      const { fetch } = createControllerApp({
        service,
        logger,
        maxValueBytes: configured.maxValueBytes,
        pendingBytes: configured.pendingBytes,
        forwardTimeoutMs: configured.replicationTimeoutMs,
        version,
        connections,
        stalls,
        access: security.access,
        overTls: security.certificates.server !== undefined,
        metrics: new ControllerMetrics(logger.counts, security.certificates.expiry.list),
      });
      return { ...application, fetch };
    },
  });
}

interface StartParts {
  readonly settings: ControllerSettings;
  readonly logger: Logger;
  closeLast(store: { close(): void }): void;
}

interface Started extends Pick<Application, "peers" | "end" | "finish"> {
  readonly service: ControllerService;
  clusterId(): string | undefined;
}

function startEmbedded(parts: StartParts): Started {
  const { store, rescue } = guarded(openDirectory(parts), parts);
  const controller = new Controller({ ...SYSTEM, ...parts, store });
  controller.start();
  return {
    service: new ControllerView(controller),
    peers: () => controller.state?.workers.map(({ record }) => record.address) ?? [],
    clusterId: () => controller.state?.identity.id,
    end: () => controller.stop(),
    finish: () => rescue.finish(),
  };
}

async function startOnEtcd(parts: StartParts, etcd: EtcdSettings): Promise<Started> {
  const { settings, closeLast } = parts;
  const { address, cluster, dataDirectory: directory } = settings;
  const own = hasControllerStore(directory) ? openDirectory(parts) : undefined;
  const former = own && { directory, records: [...own.load()], commit: own.commit.bind(own) };
  const store = new EtcdStore(etcd, cluster);
  closeLast(store);
  const service = new ElectedController({ ...SYSTEM, ...parts, address, store, former });
  await service.start();
  return {
    service,
    peers: () => [...etcd.endpoints, ...service.addresses()],
    clusterId: () => service.clusterId,
    end: () => atMost(systemClock, STEP_DOWN_MS, service.stop()),
  };
}

/** Makes commits fail while the file is removed or replaced, and then rescues its records. */
function guarded(file: ControllerFile, { settings, logger, closeLast }: StartParts) {
  const guard = new FileGuard({ findLoss: file.findLoss, advice: adviceForController, logger });
  const records = new ControllerRecords(settings);
  const rescue = new Rescue({
    directory: settings.dataDirectory,
    nodeId: settings.nodeId,
    logger,
    findLoss: () => guard.check(),
    dataBytes: () => records.bytes,
    format: () => records,
  });
  rescue.warnOfEarlier();
  closeLast(rescue);
  const checking = new Owner(systemClock);
  closeLast({ close: () => checking.end() });
  systemClock.scheduler.checks.every(checking, CHECK_FILES_EVERY_MS, () => rescue.check());
  const store: ControllerStore = {
    ...file,
    load() {
      const loaded = [...file.load()];
      records.note(loaded);
      return loaded;
    },
    commit(changes) {
      guard.commit(file, changes);
      records.note(changes);
    },
    loss: () => guard.loss,
  };
  return { store, rescue };
}

function openDirectory({ settings, logger, closeLast }: StartParts): ControllerFile {
  const store = openControllerStore({
    directory: settings.dataDirectory,
    nodeId: settings.nodeId,
    onStrayFiles: logStrayFiles(logger),
    logger,
  });
  closeLast(store);
  return store;
}
