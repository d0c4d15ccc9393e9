/** Leads through the first moves of free play, and then suggests more. */

import { Button } from "#server/console/parts/controls.tsx";
import { Card } from "#server/console/parts/layout.tsx";
import { OPENING } from "../course/link.ts";
import type { Player } from "./player.ts";
import { tourStepOf } from "./tour.ts";

const IDEAS = "What if a confirmation is dropped, or the leader crashes in the middle of a write?";

export function Welcome({ player }: { readonly player: Player }) {
  const again = (
    <Button small onClick={() => player.replay(OPENING.moves)}>
      Start over
    </Button>
  );
  return (
    <Card title="You are the network" class="brief" actions={again}>
      <p class="suggestion" role="status">
        {tourStepOf(player)?.text ?? IDEAS}
      </p>
      <p class="hint">
        A, B and C are the nodes of a real database, which runs in this tab. Time runs downward.
      </p>
      <a class="onward" href="#challenges">
        New here? Take the course →
      </a>
    </Card>
  );
}
