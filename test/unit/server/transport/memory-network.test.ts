import { systemClock } from "#base/scheduling/system-clock.ts";
import { MemoryNetwork } from "../../../support/in-process/memory-network.ts";
import { describeNetwork } from "./network-contract.ts";

describeNetwork("the in-memory network", async (accept) => {
  const network = new MemoryNetwork(systemClock);
  const address = "http://here";
  const stopListening = network.listen(address, accept);
  return { network, address, nowhere: "http://nowhere", stop: async () => stopListening() };
});
