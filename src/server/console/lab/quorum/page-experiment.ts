/** The page's one experiment. It goes on while the user looks at other views. */
import { ask } from "../../net/browser.ts";
import { Experiment } from "./experiment.ts";
import { LeaderSettings } from "./leader-settings.ts";

export const settings = new LeaderSettings(ask);
export const experiment = new Experiment(ask, settings);

// The leader would revert the settings by itself, but only after their time has passed.
addEventListener("pagehide", () => {
  experiment.stop();
  if (settings.renews) void settings.restore();
});
