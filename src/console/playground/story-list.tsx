/** The list of stories. */
import { STORIES } from "../../playground/stories/stories.ts";
import { Card } from "../parts/layout.tsx";

export function StoryList() {
  return [...Map.groupBy(STORIES, ({ topic }) => topic)].map(([topic, stories]) => (
    <Card key={topic} title={topic}>
      <ul class="story-list">
        {stories.map(({ name, title, about }) => (
          <li key={name}>
            <a href={`#story=${name}`}>
              <strong>{title}</strong>
              <span class="hint">{about}</span>
            </a>
          </li>
        ))}
      </ul>
    </Card>
  ));
}
