/** Starts the pod that writes during the scenarios, and asks it what it has seen. */
import { join } from "node:path";
import { waitUntil } from "../support/runner/wait-until.ts";
import type { Cluster } from "./cluster.ts";
import type { Verdict } from "./ledger.ts";
import { type Image, PATIENTLY } from "./release.ts";
import type { Period } from "./writers-pod.ts";

interface Target {
  readonly service: string;
  /** The Secret with the password, in the writers' namespace. */
  readonly secret: string;
  readonly client?: "plain" | "cluster";
}

export class Writers {
  readonly #cluster: Cluster;
  readonly #name: string;

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
  }

  /** kvnode's executable preloads the script, which never ends, so no second image is needed. */
  async start({ repository, tag }: Image, target: Target): Promise<void> {
    const { service, secret, client = "plain" } = target;
    const entrypoints = [join(import.meta.dir, "writers-pod.ts")];
    const { outputs } = await Bun.build({ entrypoints, target: "bun", minify: true });
    const common = { apiVersion: "v1", metadata: { name: this.#name } };
    const data = { "main.js": await outputs[0]?.text() };
    await this.#cluster.create({ ...common, kind: "ConfigMap", data });
    const container = {
      name: "writers",
      image: `${repository}:${tag}`,
      imagePullPolicy: "IfNotPresent",
      env: [
        { name: "BUN_OPTIONS", value: "--preload /writers/main.js" },
        { name: "SERVICE", value: service },
        { name: "CLIENT", value: client },
        { name: "PASSWORD", valueFrom: { secretKeyRef: { name: secret, key: "password" } } },
      ],
      resources: { requests: { cpu: "100m" } },
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      volumeMounts: [{ name: "writers", mountPath: "/writers" }],
    };
    const spec = {
      // A restart would forget the acknowledged writes.
      restartPolicy: "Never",
      terminationGracePeriodSeconds: 1,
      securityContext: { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } },
      containers: [container],
      volumes: [{ name: "writers", configMap: { name: this.#name } }],
    };
    await this.#cluster.create({ ...common, kind: "Pod", spec });
    await this.untilWriting();
    await this.endPeriod();
  }

  async untilWriting(): Promise<void> {
    const isWriting = () => this.#ask<boolean>("/writing");
    await waitUntil(isWriting, { ...PATIENTLY, what: "every writer to succeed" });
  }

  /** The pod's clock, in ms. */
  now(): Promise<number> {
    return this.#ask("/now");
  }

  /** Returns what has happened since the previous call. */
  endPeriod(): Promise<Period> {
    return this.#ask("/period");
  }

  /** Compares the lists behind a Service with the writes that were acknowledged until then. */
  judge(service: string, asOfMs: number): Promise<Verdict> {
    return this.#ask(`/judge/${service}/${asOfMs}`);
  }

  #ask<T>(path: string): Promise<T> {
    return this.#cluster.ask(`${this.#name}:8080`, path);
  }
}
