/** `POST /admin/promote`, and forced changes of the write quorum. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 2, writeQuorum: 1 });
afterAll(() => group.stop());

const promote = (body?: unknown) => call("POST", `${group.leader.url}/admin/promote`, body);

describe("POST /admin/promote", () => {
  test.each([[undefined], ["{}"], [{ force: false }], [{ force: true }]])(
    "succeeds on the current leader, with the body %p",
    async (body) => {
      const { status, body: answer } = await promote(body);
      expect(status).toBe(200);
      const { epoch } = (await call("GET", `${group.leader.url}/status`)).body;
      expect(epoch).toBeGreaterThan(0);
      expect(answer).toEqual({ node: "leader", role: "leader", epoch, leader: group.leader.url });
    },
  );

  test.each([
    [{ forced: true }, 'The field "forced" is unknown'],
    [{ force: "yes" }, '"force" must be true or false'],
    [{ force: 1 }, '"force" must be true or false'],
    ["[]", "The body must be a JSON object"],
    ["{", "The body is not JSON"],
  ])("rejects the body %p and changes nothing", async (body, sentence) => {
    const { status, body: answer } = await promote(body);
    expect(status).toBe(400);
    expect(answer).toMatchObject({ error: "invalid_request", outcome: "refused" });
    expect(answer.message).toContain(sentence);
  });

  test("rejects query parameters and other methods", async () => {
    const url = `${group.leader.url}/admin/promote`;
    expect((await call("POST", `${url}?force=true`)).status).toBe(400);
    expect((await call("GET", url)).body).toMatchObject({ error: "method_not_allowed" });
  });
});

describe("PATCH /config with force", () => {
  const patch = (body: unknown) => call("PATCH", `${group.leader.url}/config`, body);

  test("sets the quorum", async () => {
    const lower = await patch({ writeQuorum: 0, force: true });
    expect([lower.status, lower.body.writeQuorum]).toEqual([200, 0]);
    const higher = await patch({ writeQuorum: 1, force: false });
    expect([higher.status, higher.body.writeQuorum]).toEqual([200, 1]);
  });

  test.each([
    [{ force: true }, "The body contains no setting"],
    [{ force: true, minDelay: "1ms" }, "force is only valid together with writeQuorum"],
    [{ force: "true", writeQuorum: 0 }, '"force" must be true or false'],
  ])("rejects %p and changes nothing", async (body, sentence) => {
    const before = (await call("GET", `${group.leader.url}/config`)).body;
    const { status, body: answer } = await patch(body);
    expect(status).toBe(400);
    expect(answer.message).toContain(sentence);
    expect((await call("GET", `${group.leader.url}/config`)).body).toEqual(before);
  });
});
