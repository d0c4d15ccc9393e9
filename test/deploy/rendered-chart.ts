/** Renders the chart with Helm, and works out what Kubernetes would start in its containers. */
import { join } from "node:path";

export const CHART = join(import.meta.dir, "../../deploy/helm/kvnode");

type Strings = Readonly<Record<string, string>>;

interface KeyRef {
  readonly name: string;
  readonly key: string;
  readonly optional?: boolean;
}

interface Source {
  readonly fieldRef?: { readonly fieldPath: string };
  readonly secretKeyRef?: KeyRef;
  readonly configMapKeyRef?: KeyRef;
}

export interface Container {
  readonly name: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly { name: string; value?: string; valueFrom?: Source }[];
  readonly envFrom?: readonly { configMapRef?: { name: string }; secretRef?: { name: string } }[];
  readonly readinessProbe?: { readonly exec?: { readonly command: string[] } };
  readonly resources?: { readonly limits?: Strings };
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: string[] } } };
}

export interface Pod {
  readonly metadata: { readonly labels: Strings; readonly annotations?: Strings };
  readonly spec: {
    securityContext?: object;
    initContainers?: readonly Container[];
    containers: readonly Container[];
  };
}

export interface Resource {
  readonly kind: string;
  readonly metadata: { name: string; labels: Strings; annotations?: Strings };
  readonly data?: Strings;
  readonly spec?: {
    ports?: readonly object[];
    template?: Pod;
    jobTemplate?: { spec: { template: Pod } };
  };
}

/** Helm gets no kubeconfig but the one that `args` name. */
export async function helm(...args: string[]) {
  const env = { PATH: process.env.PATH, HOME: process.env.HOME, KUBECONFIG: "/nonexistent" };
  const { exitCode, stdout, stderr } = await Bun.$`helm ${args}`.env(env).quiet().nothrow();
  return { code: exitCode, stdout: `${stdout}`, stderr: `${stderr}` };
}

/** `values` has the form of `--set`. */
export async function render(values = "", release = "kvnode", chart = CHART): Promise<Resource[]> {
  const { code, stdout, stderr } = await helm("template", release, chart, `--set=${values}`);
  if (code !== 0) throw new Error(stderr);
  return Bun.YAML.parse(stdout) as Resource[];
}

export function find(all: readonly Resource[], kind: string, name = "kvnode"): Resource {
  const found = all.find((each) => each.kind === kind && each.metadata.name === name);
  if (found === undefined) throw new Error(`there is no ${kind} named ${name}`);
  return found;
}

export function podOf(resource: Resource): Pod | undefined {
  if (resource.kind === "Pod") return resource as unknown as Pod;
  return resource.spec?.template ?? resource.spec?.jobTemplate?.spec.template;
}

export function containersOf(resource: Resource): Container[] {
  const { initContainers = [], containers = [] } = podOf(resource)?.spec ?? {};
  return [...initContainers, ...containers];
}

/** The command line and environment of a container, given the cluster's Secrets and ConfigMaps. */
export function launchOf(container: Container, all: readonly Resource[], podName = "kvnode-0") {
  const env: Record<string, string> = {};
  const expand = (text: string) => text.replace(/\$\((\w+)\)/g, (same, name) => env[name] ?? same);
  for (const { configMapRef, secretRef } of container.envFrom ?? []) {
    if (configMapRef) Object.assign(env, find(all, "ConfigMap", configMapRef.name).data);
    const secrets = (secretRef && find(all, "Secret", secretRef.name).data) ?? {};
    for (const [name, text] of Object.entries(secrets)) env[name] = atob(text);
  }
  for (const { name, value = "", valueFrom } of container.env ?? []) {
    const text = valueFrom ? lookUp(valueFrom, all, podName) : expand(value);
    if (text !== undefined) env[name] = text;
  }
  const { command = ["kvnode"], args = [] } = container;
  return { argv: [...command, ...args].map(expand), env };
}

function lookUp(source: Source, all: readonly Resource[], podName: string): string | undefined {
  const { fieldRef, secretKeyRef, configMapKeyRef } = source;
  if (fieldRef) return fieldRef.fieldPath === "metadata.namespace" ? "shop" : podName;
  const { name, key, optional } = (secretKeyRef ?? configMapKeyRef) as KeyRef;
  const kind = secretKeyRef ? "Secret" : "ConfigMap";
  const text = all.find((each) => each.kind === kind && each.metadata.name === name)?.data?.[key];
  if (text === undefined && !optional) throw new Error(`the ${kind} ${name} has no ${key}`);
  return text && secretKeyRef ? atob(text) : text;
}
