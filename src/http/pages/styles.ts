/** The console's style sheets, which the executable embeds as text. */
import activity from "../ui/styles/activity.css" with { type: "text" };
import base from "../ui/styles/base.css" with { type: "text" };
import faults from "../ui/styles/faults.css" with { type: "text" };
import forms from "../ui/styles/forms.css" with { type: "text" };
import frame from "../ui/styles/frame.css" with { type: "text" };
import keys from "../ui/styles/keys.css" with { type: "text" };
import lab from "../ui/styles/lab.css" with { type: "text" };
import lessons from "../ui/styles/lessons.css" with { type: "text" };
import map from "../ui/styles/map.css" with { type: "text" };
import overview from "../ui/styles/overview.css" with { type: "text" };
import picture from "../ui/styles/picture.css" with { type: "text" };
import tables from "../ui/styles/tables.css" with { type: "text" };
import writeTrace from "../ui/styles/write-trace.css" with { type: "text" };

/** Later style sheets override earlier ones. */
export const CONSOLE_STYLES = [
  ...[base, forms, frame, tables, picture],
  ...[overview, map, keys, activity, lab, writeTrace, faults, lessons],
].join("\n");
