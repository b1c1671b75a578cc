/**
 * Calls `read` once for each object and question, for as long as the object lives. The object must not change, and must
 * get a bounded number of questions.
 */
export function remembered<Part extends object, Answer, Question = undefined>(
  read: (part: Part, question: Question) => Answer,
): (part: Part, question: Question) => Answer {
  const known = new WeakMap<Part, Map<Question, Answer>>();
  return (part, question) =>
    known.getOrInsertComputed(part, () => new Map()).getOrInsertComputed(question, () => read(part, question));
}
