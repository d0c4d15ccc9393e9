/** A proxy from one worker to the controller, which can be blocked while both keep running. */
import { CuttingProxy } from "../../../support/faults/cutting-proxy.ts";

export class Gate extends CuttingProxy {
  readonly url: string;

  /** Listens on `port` and forwards connections to `controllerPort`. */
  constructor(port: number, controllerPort: number) {
    super();
    this.url = `http://127.0.0.1:${port}`;
    void this.listen(controllerPort, port);
  }

  shut(): void {
    this.connectionsLeft = 0;
    this.cut();
  }

  open(): void {
    this.connectionsLeft = Number.POSITIVE_INFINITY;
  }

  end(): void {
    this[Symbol.dispose]();
  }
}
