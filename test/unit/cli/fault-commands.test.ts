/** What a node calls itself comes into a shell's command: only where nothing can be misread. */
import { describe, expect, test } from "bun:test";
import { fill } from "../../../src/lab/prove/fault-commands.ts";

describe("a command of kvnode prove", () => {
  test("names the node, its host and its port", () => {
    const command = "ssh {host} 'kill {node}:{port}' $HOME {print}";
    const node = { id: "follower-1", address: "http://db1.example:5001" };
    expect(fill(command, node)).toBe("ssh db1.example 'kill follower-1:5001' $HOME {print}");
    expect(fill("{host} {port}", { id: "a", address: "http://[::1]" })).toBe("::1 80");
  });

  test("is not made with what a shell or a program would take for something else", () => {
    const address = "http://127.0.0.1:5000";
    for (const id of ["-oProxyCommand=x", "a b", "a;b", "$(b)", "a'b", "a\nb", "`b`", ""]) {
      expect(() => fill("kill {node}", { id, address })).toThrow("is not safe to use");
    }
  });
});
