/** Why a lesson can't begin or go on. */

/** Its message is a sentence for who watches. */
export class LessonError extends Error {
  override readonly name = "LessonError";
}
