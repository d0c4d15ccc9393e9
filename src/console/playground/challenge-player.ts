/** Plays a challenge: first the learner's attack, and then its replay with each chosen repair. */
import { isSolved, type Trial, tryRepair } from "../../playground/challenges/attempt.ts";
import type { Challenge, Choice } from "../../playground/challenges/challenge.ts";
import { openingOf } from "../../playground/challenges/course.ts";
import type { Game } from "../../playground/link.ts";
import { movesOf } from "../../playground/moves.ts";
import { Session } from "../../playground/session.ts";
import { replayOf, solutionOf } from "../../playground/solutions.ts";
import { Player } from "./player.ts";
import { judged, loadProgress, saveProgress } from "./progress.ts";

export class ChallengePlayer extends Player {
  readonly challenge: Challenge;
  trial: (Trial & { readonly attack: Session; readonly choice: Choice }) | undefined;
  /** Whether each repair that was tried on this attack works. */
  readonly tried = new Map<Choice, boolean>();
  /** Whether the page has made the attack, which earns no progress. */
  isShown = false;

  constructor(game: Game, challenge: Challenge) {
    super(game);
    this.challenge = challenge;
    if (game.repair && this.isBroken) this.session = this.#try(game.repair);
  }

  get attack(): Session {
    return this.trial?.attack ?? this.session;
  }

  get isBroken(): boolean {
    return !!this.trial || (!this.isPlaying && isSolved(this.challenge, this.session));
  }

  startOver(showsSolution = false): void {
    const { challenge } = this;
    this.stop();
    this.trial = undefined;
    this.tried.clear();
    this.isShown = showsSolution;
    this.session = new Session(challenge.settings, openingOf(challenge));
    this.perform(showsSolution ? movesOf(challenge.solution) : []);
  }

  repair(choice: Choice): void {
    this.stop();
    const { world, moves } = this.#try(choice);
    this.session = new Session(world.settings);
    this.perform(moves);
  }

  /** An attack alone never replaces a saved solution. */
  save(): void {
    const { challenge, trial, attack } = this;
    if (this.isShown || !this.isBroken) return;
    const index = trial && !trial.harm ? challenge.repair.choices.indexOf(trial.choice) : undefined;
    if (index === undefined && loadProgress().has(challenge)) return;
    const solution = solutionOf(attack.moves, index);
    judged.set(replayOf(challenge, solution), index === undefined ? "attacked" : "repaired");
    saveProgress(challenge, solution);
  }

  #try(choice: Choice): Session {
    const { challenge, attack } = this;
    this.trial = { ...tryRepair(challenge, attack, choice), attack, choice };
    this.tried.set(choice, !this.trial.harm);
    return this.trial.session;
  }
}
