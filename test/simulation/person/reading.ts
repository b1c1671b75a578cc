import type { Timeline } from '../neon/timeline.ts';
import type { World } from '../world.ts';
import { type Chore, CHORES, type Subject } from './chores.ts';

/** A piece of advice, as a person takes it from a text. */
export interface Piece extends Subject {
  /** The command line, or the name of the chore with its subject. */
  readonly name: string;
  readonly chore?: Chore;
  /** As the status has marked it. */
  readonly role: 'Recommended' | 'Alternative' | undefined;
}

/** In backticks or quotes, or on a line of its own. */
const COMMAND = /`(kubectl [^`]+)`|"(kubectl [^"]+)"|^ *(?:->|\$) (kubectl .+)/g;
/** A stray annotation may name another timeline than the one whose message quotes it. */
const QUOTED_ANNOTATION = /The annotation \S+ "[^"]*"/g;
const MARKS = /(Recommended|Alternative|Afterwards)(?::|, only if)/g;
const SAFEKEEPERS = /[Ss]afekeepers? (\d+(?:(?:, | and )\d+)*)/g;

/** In the order in which they stand. */
export function piecesIn(world: World, text: string): Piece[] {
  const lines = text.split('\n');
  let timeline: Timeline | undefined;
  return lines.flatMap((line, at) => {
    const unquoted = line.replaceAll(QUOTED_ANNOTATION, '');
    timeline = world.neon.timelines.find(({ id }) => unquoted.includes(id.slice(0, 8))) ?? timeline;
    const above = /^ *(->|\$) /.test(line) ? lines.slice(Math.max(0, at - 2), at).join(' ') : '';
    const contextOf = (match: RegExpExecArray) => {
      const lead = above + line.slice(0, match.index + match[0].length);
      const ids = [...lead.matchAll(SAFEKEEPERS)].at(-1)?.[1]?.match(/\d+/g) ?? [];
      const paragraph = above === '' ? lead : (lines[at - 1] ?? '');
      const mark = [...paragraph.matchAll(MARKS)].at(-1)?.[1];
      const role = mark === 'Recommended' || mark === 'Alternative' ? mark : undefined;
      return {
        index: match.index,
        role,
        lead,
        timeline,
        safekeepers: ids.map((id) => world.neon.safekeeper(Number(id))),
      };
    };
    const commands = [...line.matchAll(COMMAND)].map((match) => ({
      ...contextOf(match),
      name: match.findLast(Boolean)!,
    }));
    const chores = Object.entries(CHORES).flatMap(([name, chore]) => {
      const match = chore.words.exec(line);
      const context = match && contextOf(match);
      if (!context || chore.applies?.(world, context) === false) return [];
      const about = [timeline?.name ?? [], context.safekeepers.map(({ id }) => `safekeeper ${id}`)].flat();
      return { ...context, chore, name: about.length === 0 ? name : `${name} (${about.join(', ')})` };
    });
    return [...commands, ...chores].sort((a, b) => a.index - b.index);
  });
}
