/**
 * Plays a challenge: first the learner's attack (the moves that break a guarantee), and then a
 * replay of the attack with each repair that the learner chooses.
 */
import { isSolved, type Trial, tryRepair } from "../course/challenges/attempt.ts";
import type { Challenge, Choice } from "../course/challenges/challenge.ts";
import { openingOf } from "../course/challenges/course.ts";
import type { Game } from "../course/link.ts";
import { movesOf } from "../course/moves.ts";
import { Session } from "../course/session.ts";
import { replayOf, solutionOf } from "../course/solutions.ts";
import { hasMotion, Player } from "./player.ts";
import { judged, loadProgress, saveProgress } from "./progress.ts";
import { inSlices } from "./replays.ts";

/**
 * Which parts of a solution the learner made. Only those are saved as progress. A link does not
 * say, so this is kept in the tab's history entry, which survives a reload but is never copied.
 */
export interface Authorship {
  readonly isOwnAttack: boolean;
  readonly isOwnRepair: boolean;
}

export class ChallengePlayer extends Player {
  readonly challenge: Challenge;
  choice: Choice | undefined;
  trial: (Trial & { readonly attack: Session; readonly choice: Choice }) | undefined;
  /** Whether each repair that was tried on this attack works. */
  readonly tried = new Map<Choice, boolean>();
  authorship: Authorship;
  #abandon = () => {};

  /** `authorship` is null if the game comes from a link that the tab has just opened. */
  constructor(game: Game, challenge: Challenge, authorship: Authorship | null) {
    super(game);
    this.challenge = challenge;
    const isSaved = loadProgress().get(challenge)?.endsWith(solutionOf(game.moves)) === true;
    this.authorship = authorship ?? { isOwnAttack: isSaved || !this.isBroken, isOwnRepair: false };
    if (game.repair && this.isBroken) this.#try(game.repair, false);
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
    this.choice = undefined;
    this.trial = undefined;
    this.tried.clear();
    this.authorship = { isOwnAttack: !showsSolution, isOwnRepair: false };
    this.session = new Session(challenge.settings, openingOf(challenge));
    this.perform(showsSolution ? movesOf(challenge.solution) : []);
  }

  repair(choice: Choice): void {
    this.authorship = { ...this.authorship, isOwnRepair: true };
    this.#try(choice, hasMotion());
  }

  /**
   * Tries a repair, and shows its replay. The verdict is computed first, because it decides whether
   * the replay shows the learner's moves or the challenge's own solution.
   */
  #try(choice: Choice, isAnimated: boolean): void {
    const { challenge, attack } = this;
    this.stop();
    this.choice = choice;
    this.#abandon = inSlices(tryRepair(challenge, attack, choice), (trial) => {
      this.trial = { ...trial, attack, choice };
      this.tried.set(choice, !trial.harm);
      this.#show(trial.session, isAnimated);
    });
    this.changed();
  }

  /** Plays `script` with the chosen repair. The verdict and measurements shown stay unchanged. */
  demonstrate(script: string): void {
    if (this.trial === undefined) return;
    const moves = [...openingOf(this.challenge), ...movesOf(script)];
    this.trial = { ...this.trial, session: new Session(this.session.world.settings, moves) };
    this.#show(this.trial.session, hasMotion());
  }

  #show(session: Session, isAnimated: boolean): void {
    this.session = isAnimated ? new Session(session.world.settings) : session;
    this.perform(isAnimated ? session.moves : []);
  }

  override get isReplaying(): boolean {
    return super.isReplaying || this.choice !== this.trial?.choice;
  }

  override stop(): void {
    const end = this.isPlaying && this.trial?.session;
    this.#abandon();
    if (end) this.future = [];
    super.stop();
    if (end) this.session = end;
  }

  /** Saves the learner's solution. One without a working repair never replaces a saved solution. */
  save(): void {
    const { challenge, trial, attack } = this;
    const { isOwnAttack, isOwnRepair } = this.authorship;
    if (!isOwnAttack || !this.isBroken || this.isReplaying) return;
    const isRepaired = isOwnRepair && trial && !trial.harm;
    const index = isRepaired ? challenge.repair.choices.indexOf(trial.choice) : undefined;
    if (index === undefined && loadProgress().has(challenge)) return;
    const solution = solutionOf(attack.moves, index);
    judged.set(replayOf(challenge, solution), index === undefined ? "attacked" : "repaired");
    saveProgress(challenge, solution);
  }
}
