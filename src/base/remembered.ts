/**
 * Calls `read` once for each object and question, for as long as the object lives. The object must not change, and must
 * get a bounded number of questions.
 */
export function remembered<Part extends object, Answer, Question = undefined>(
  read: (part: Part, question: Question) => Answer,
): (part: Part, question: Question) => Answer {
  const known = new WeakMap<Part, Map<Question, Answer>>();
  return (part, question) => {
    const answers = known.get(part) ?? new Map<Question, Answer>();
    if (answers.size === 0) known.set(part, answers);
    if (!answers.has(question)) answers.set(question, read(part, question));
    return answers.get(question) as Answer;
  };
}
