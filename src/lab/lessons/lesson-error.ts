/** The error for a lesson that can't start or continue. */

/** Its message is shown to the user. */
export class LessonError extends Error {
  override readonly name = "LessonError";
}
