/**
 * Memoizes `read`: it is called once for each pair of an object and a `question`, and the result is cached for as long
 * as the object lives. So the object must not change, and the number of different questions must be bounded.
 */
export function remembered<Part extends object, Answer, Question = undefined>(
  read: (part: Part, question: Question) => Answer,
): (part: Part, question: Question) => Answer {
  const known = new WeakMap<Part, Map<Question, Answer>>();
  return (part, question) =>
    known.getOrInsertComputed(part, () => new Map()).getOrInsertComputed(question, () => read(part, question));
}
