/**
 * The results of a worker's heartbeat: an answer, a refusal, or an error that explains why there is
 * no answer.
 */
import { afterEach, describe, expect, test } from "bun:test";
import { KvError } from "#base/errors.ts";
import { createHttpController } from "#server/transport/http-controller.ts";
import { createMovingName } from "../../../support/faults/moving-name.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { ScriptedWorker } from "../../../support/stand-ins/scripted-worker.ts";

const HEARTBEAT = new ScriptedWorker("w1").heartbeat();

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
  return createHttpController(`http://127.0.0.1:${server.port}`, 200);
}

async function failureOf(port: ReturnType<typeof controller>): Promise<Error> {
  return await port.heartbeat(HEARTBEAT).then(
    () => new Error("expected a failure"),
    (error: Error) => error,
  );
}

describe("a heartbeat", () => {
  test("is sent in full and returns the controller's answer", async () => {
    let received: unknown;
    const port = controller(async (request) => {
      received = [request.method, new URL(request.url).pathname, await request.json()];
      return Response.json(ANSWER);
    });
    expect(await port.heartbeat(HEARTBEAT)).toEqual(ANSWER);
    expect(received).toEqual(["POST", "/heartbeat", JSON.parse(JSON.stringify(HEARTBEAT))]);
  });

  test("that is refused fails with the controller's message", async () => {
    const body = { error: "id_taken", message: "The id w1 is taken.", outcome: "refused" };
    const error = await failureOf(controller(() => Response.json(body, { status: 409 })));
    expect(error).toBeInstanceOf(KvError);
    expect(error).toMatchObject({ code: "id_taken", message: "The id w1 is taken." });
  });

  test("that an old controller takes for an older worker's says to upgrade all nodes", async () => {
    const body = { error: "upgrade_first", message: "Upgrade w1." };
    const answers = [{ ...body, reason: "upgrade_first" }, body];
    const port = controller(() => Response.json(answers.shift(), { status: 409 }));
    expect((await failureOf(port)).message).toContain("stop all nodes, upgrade them all");
    expect((await failureOf(port)).message).toBe("Upgrade w1.");
  });

  test("that gets an unknown code is refused only if the status blames the worker", async () => {
    const body = { error: "of_tomorrow", message: "Do this." };
    const refused = await failureOf(controller(() => Response.json(body, { status: 409 })));
    expect(refused).toMatchObject({ name: "KvError", code: "of_tomorrow", status: 409 });
    stop();
    const unavailable = await failureOf(controller(() => Response.json(body, { status: 503 })));
    expect(unavailable).toMatchObject({ name: "Error", message: "Do this." });
  });

  test.each([
    ["a page", () => new Response("<html>")],
    ["another program's error", () => Response.json({ detail: "no" }, { status: 404 })],
    ["a truncated answer", () => Response.json({ cluster: ANSWER.cluster })],
    ["a redirect", () => Response.redirect("http://127.0.0.1:1/")],
  ])("that is answered with %s fails and suggests checking CONTROLLER", async (_, answer) => {
    const error = await failureOf(controller(answer));
    expect(error).not.toBeInstanceOf(KvError);
    expect(error.message).toContain("check that CONTROLLER points to a kvnode controller");
  });

  test("that is answered late or never fails with a message that says so", async () => {
    const slow = await failureOf(controller(() => new Promise(() => {})));
    expect(slow.message).toContain("did not answer in time");
    stop();
    const nobody = createHttpController("http://127.0.0.1:1", 200);
    expect((await failureOf(nobody)).message).toContain("did not answer at all");
  });

  test.if(hasLinux("127.0.0.2"))("follows a change in DNS", async () => {
    const answerAt = (hostname: string, port: number, mapVersion: number) =>
      Bun.serve({ hostname, port, fetch: () => Response.json({ ...ANSWER, mapVersion }) });
    const before = answerAt("127.0.0.1", 0, 1);
    const after = answerAt("127.0.0.2", before.port as number, 2);
    const moving = createMovingName();
    moving.pointTo("127.0.0.1");
    const address = `http://${moving.name}:${before.port}`;
    const port = createHttpController(address, 200);
    expect(await port.heartbeat(HEARTBEAT)).toMatchObject({ mapVersion: 1 });
    moving.pointTo("127.0.0.2");
    await before.stop(true);
    expect((await failureOf(port)).message).toContain("did not answer");
    expect(await port.heartbeat(HEARTBEAT)).toMatchObject({ mapVersion: 2 });
    moving.restore();
    await after.stop(true);
  });
});
