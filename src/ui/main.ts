/** The browser entry point of a node's page. */
import { ClusterPage } from "./cluster-page.ts";
import { GroupPage } from "./group-page.ts";
import { run } from "./run.ts";

const ofCluster = document.documentElement.dataset.page === "cluster";
run((parts) => (ofCluster ? new ClusterPage(parts) : new GroupPage(parts)));
