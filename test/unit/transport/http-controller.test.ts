/** How a worker's heartbeat ends: with an answer, a refusal, or a sentence on why there is none. */
import { afterEach, describe, expect, test } from "bun:test";
import type { Heartbeat } from "../../../src/api/heartbeat.ts";
import { KvError } from "../../../src/base/errors.ts";
import { createHttpController } from "../../../src/transport/http-controller.ts";
import { createMovingName } from "../../support/moving-name.ts";

const HEARTBEAT: Heartbeat = {
  protocol: 1,
  id: "w1",
  address: "http://w1:8001",
  cluster: "kvnode",
  instance: "i",
  clusterId: undefined,
  settings: { partitions: 64, replicas: 3, writeQuorum: 2 },
  mapVersion: 0,
  stopping: false,
  copies: [],
  complete: true,
};

const ANSWER = {
  cluster: { id: "c", name: "kvnode", partitions: 64, replicas: 3, writeQuorum: 2 },
  mapVersion: 3,
  assignments: [],
  wantsAll: false,
};

let stop = () => {};
afterEach(() => stop());

function controller(answer: (request: Request) => Response | Promise<Response>) {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: answer });
  stop = () => void server.stop(true);
  return createHttpController({ address: `http://127.0.0.1:${server.port}`, timeoutMs: 200 });
}

async function failureOf(port: ReturnType<typeof controller>): Promise<Error> {
  return await port.heartbeat(HEARTBEAT).then(
    () => new Error("it did not fail"),
    (error: Error) => error,
  );
}

describe("a heartbeat", () => {
  test("is sent whole and gives the controller's answer", async () => {
    let heard: unknown;
    const port = controller(async (request) => {
      heard = [request.method, new URL(request.url).pathname, await request.json()];
      return Response.json(ANSWER);
    });
    expect(await port.heartbeat(HEARTBEAT)).toEqual(ANSWER);
    expect(heard).toEqual(["POST", "/heartbeat", JSON.parse(JSON.stringify(HEARTBEAT))]);
  });

  test("that is refused fails with the controller's own words", async () => {
    const body = { error: "id_taken", message: "The id w1 is taken.", outcome: "refused" };
    const error = await failureOf(controller(() => Response.json(body, { status: 409 })));
    expect(error).toBeInstanceOf(KvError);
    expect(error).toMatchObject({ code: "id_taken", message: "The id w1 is taken." });
  });

  test.each([
    ["a page", () => new Response("<html>")],
    ["another program's error", () => Response.json({ detail: "no" }, { status: 404 })],
    ["half of an answer", () => Response.json({ cluster: ANSWER.cluster })],
    ["a way to somewhere else", () => Response.redirect("http://127.0.0.1:1/")],
  ])("that is answered with %s fails and asks whether that is a controller", async (_, answer) => {
    const error = await failureOf(controller(answer));
    expect(error).not.toBeInstanceOf(KvError);
    expect(error.message).toContain("check that CONTROLLER points to a kvnode controller");
  });

  test("that is not answered in time, or at all, fails and says so", async () => {
    const slow = await failureOf(controller(() => new Promise(() => {})));
    expect(slow.message).toContain("did not answer in time");
    stop();
    const nobody = createHttpController({ address: "http://127.0.0.1:1", timeoutMs: 200 });
    expect((await failureOf(nobody)).message).toContain("did not answer at all");
  });

  test.skipIf(process.platform !== "linux")("follows the controller's name", async () => {
    const answerAt = (hostname: string, port: number, mapVersion: number) =>
      Bun.serve({ hostname, port, fetch: () => Response.json({ ...ANSWER, mapVersion }) });
    const before = answerAt("127.0.0.1", 0, 1);
    const after = answerAt("127.0.0.2", before.port as number, 2);
    const moving = createMovingName();
    moving.pointTo("127.0.0.1");
    const address = `http://${moving.name}:${before.port}`;
    const port = createHttpController({ address, timeoutMs: 200 });
    expect(await port.heartbeat(HEARTBEAT)).toMatchObject({ mapVersion: 1 });
    moving.pointTo("127.0.0.2");
    await before.stop(true);
    expect((await failureOf(port)).message).toContain("did not answer");
    expect(await port.heartbeat(HEARTBEAT)).toMatchObject({ mapVersion: 2 });
    moving.restore();
    await after.stop(true);
  });
});
