/** The client for several addresses in --node. It uses one node, and another if that one fails. */
import { CommandError, EXIT } from "../base/exit-code.ts";
import {
  isAccessError,
  NeverSentError,
  UnknownHostError,
  UnreachableError,
} from "./call-errors.ts";
import { type ChoiceOptions, chooseNode } from "./choose-node.ts";
import { NodeClient, type NodeRequest, type Reply } from "./node-client.ts";

/** Shared by the clients that `within` derives, so that they stay at the same node. */
interface Choice {
  url: string;
  /** False until `url` has responded, and again once it has failed. */
  isValid: boolean;
}

/** A read is repeated at the next node. A write is repeated only if it was never sent. */
export class NodeListClient extends NodeClient {
  readonly #urls: readonly string[];
  readonly #options: ChoiceOptions;
  #choice: Choice;

  constructor(urls: readonly string[], timeoutMs: number, options: ChoiceOptions = {}) {
    super(urls[0] ?? "", timeoutMs);
    this.#urls = urls;
    this.#options = options;
    this.#choice = { url: urls[0] ?? "", isValid: false };
  }

  override get url(): string {
    return this.#choice.url;
  }

  override get urls(): readonly string[] {
    return this.#urls;
  }

  override within(timeoutMs: number): NodeClient {
    const client = new NodeListClient(this.#urls, timeoutMs, this.#options);
    client.#choice = this.#choice;
    return client;
  }

  override async connect(signal?: AbortSignal): Promise<void> {
    await this.#choose(new Map(), signal);
  }

  override request(request: NodeRequest): Promise<Reply> {
    return this.#atAnyNode((node) => node.request(request), request.signal);
  }

  override open(path: string): Promise<ReadableStream<Uint8Array> | Reply> {
    return this.#atAnyNode((node) => node.open(path));
  }

  async #atAnyNode<T>(send: (node: NodeClient) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const failures = new Map<string, CommandError>();
    for (;;) {
      const node = await this.#choose(failures, signal);
      try {
        return await send(node);
      } catch (error) {
        if (!(error instanceof CommandError) || signal?.aborted) throw error;
        if (this.#choice.url === node.url) this.#choice.isValid = false;
        // A write that may have arrived fails as indeterminate instead.
        if (error.exitCode !== EXIT.unreachable) throw error;
        failures.set(node.url, error);
      }
    }
  }

  async #choose(failures: Map<string, CommandError>, signal?: AbortSignal): Promise<NodeClient> {
    if (this.#choice.isValid && !failures.has(this.url)) return this.at(this.url);
    const nodes = this.#urls.filter((url) => !failures.has(url)).map((url) => this.at(url));
    const node = await chooseNode(nodes, failures, { ...this.#options, signal });
    if (node === undefined) throw noneResponds(this.#urls, failures);
    Object.assign(this.#choice, { url: node.url, isValid: true });
    return node;
  }
}

function noneResponds(
  urls: readonly string[],
  failures: ReadonlyMap<string, CommandError>,
): CommandError {
  const errors = urls.flatMap((url) => failures.get(url) ?? []);
  // If every node rejects the credentials, the first one's advice applies to all.
  if (errors.filter(isAccessError).length === urls.length) return errors[0] as CommandError;
  const named = urls.map((url) => {
    const error = failures.get(url);
    return `${url} (${error instanceof UnreachableError ? error.reason : "access denied"})`;
  });
  const message =
    `None of the nodes can be reached: ${named.join(", ")}; start one of them, or use ` +
    "--node URL to select another.";
  const kind = [UnknownHostError, NeverSentError].find((each) => {
    return errors.every((error) => error instanceof each);
  });
  return kind ? new kind(message) : new CommandError(message, EXIT.unreachable);
}
