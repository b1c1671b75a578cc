import type { AdviceChecks } from '../checks/advice.ts';
import { isGoneForGood, isUnderWay, rescueOf } from '../checks/truth.ts';
import { NAMESPACE } from '../machine/kubernetes.ts';
import type { World } from '../world.ts';
import { stillNeeded } from './chores.ts';
import { flawOf, onlyReads, runCommand } from './commands.ts';
import { type Piece, piecesIn } from './reading.ts';
import { type Result, Terminal } from './terminal.ts';
import { SCAN_S } from '../checks/knowledge.ts';

const STATUS = `kubectl safekeepers status -n ${NAMESPACE}`;
const LOOK_S = 10;
/** For so long a person waits whether the operator heals by itself, */
const PATIENCE_S = 20;
/** for so long before a last resort or a second attempt, */
const RELUCTANCE_S = 90;
/** and for so long without any advice: more than the longest backoff and a recovery after it. */
const DESPAIR_S = 480;
/** A rescue that is under way offers its last resort after 15 minutes. */
const RESCUE_DESPAIR_S = 15 * 60 + RELUCTANCE_S + 120;
const ATTEMPTS_MAX = 3;
/** Values that only the owner can know. A chore stands for each such command. */
const OWNERS_VALUES = /"members":\[|\/\/PAGESERVER:|\/id=ID$/;

interface Sight {
  readonly status: Result;
  readonly pieces: readonly Piece[];
}

/** Knows only what the commands print, and does what they say. */
export class Person {
  readonly terminal: Terminal;
  private readonly world: World;
  private readonly checks: AdviceChecks;
  private readonly tell: (what: string) => void;
  /** When each piece was followed in this incident, in seconds. */
  private readonly followed = new Map<string, number[]>();
  /** The output of the last command, which is still on the screen. */
  private last = { name: '', text: '' };

  constructor(world: World, checks: AdviceChecks, tell: (what: string) => void) {
    this.world = world;
    this.checks = checks;
    this.tell = tell;
    this.terminal = new Terminal(world);
    this.terminal.onStray = (lead) => checks.ofFlaw({ lead }, "it lacks the reader's context");
  }

  /** Follows the first piece of advice, if there is one. */
  async glance(): Promise<void> {
    const { pieces } = await this.look();
    const piece = pieces.find((each) => !this.isLastResort(each) && !this.hasBetter(each, pieces));
    if (piece) await this.follow(piece, ' --timeout 20s');
  }

  /** Follows advice until the status says "Safe" and asks for nothing. Returns whether it has come to that. */
  async attend(isOver: () => boolean): Promise<boolean> {
    let shownSinceS = new Map<string, number>();
    this.followed.clear();
    for (let actedAtS = this.nowS; !isOver(); await this.world.pass(LOOK_S)) {
      const { status, pieces } = await this.look();
      if (status.text.includes('\n  Safe: ') && pieces.length === 0) return true;
      shownSinceS = new Map(pieces.map(({ name }) => [name, shownSinceS.get(name) ?? this.nowS]));
      const piece = pieces.find(
        (each) => this.isDue(each, shownSinceS.get(each.name)!) && !this.hasBetter(each, pieces),
      );
      if (piece?.chore && !piece.chore.perform) {
        this.tell(`a person would have to ${piece.name}`);
        return false;
      }
      if (piece) {
        this.world.trace?.(`\n${status.text}`);
        await this.follow(piece, ' --timeout 2m');
        shownSinceS.clear();
        actedAtS = this.nowS;
      } else if (this.nowS - actedAtS > (this.isRescueUnderWay ? RESCUE_DESPAIR_S : DESPAIR_S)) {
        this.checks.ofDeadEnd(pieces, `${status.text}${this.last.text}`);
        return false;
      }
    }
    return false;
  }

  /** The status, and the output of the commands in it that only read. */
  private async look(): Promise<Sight> {
    const status = await this.run(STATUS);
    const seen = new Set([STATUS]);
    const read = async (text: string): Promise<Piece[]> => {
      const pieces: Piece[] = [];
      for (const piece of piecesIn(this.world, text)) {
        const { name, chore } = piece;
        if (seen.has(name) || OWNERS_VALUES.test(name)) continue;
        seen.add(name);
        const flaw = chore ? undefined : flawOf(name);
        if (flaw) this.checks.ofFlaw(piece, flaw);
        if (flaw || !this.isWilling(piece)) continue;
        if (name === this.last.name) pieces.push(...(await read(this.last.text)));
        pieces.push(...(onlyReads(name) ? await read((await this.run(name)).text) : [piece]));
      }
      return pieces;
    };
    return { status, pieces: await read(status.text) };
  }

  /** Some advice has a condition, which only the owner can decide. */
  private isWilling({ name, lead, timeline }: Piece): boolean {
    const { setup, neon } = this.world;
    if (/restartPods|replaceVolumesAfter/.test(name) && !setup.heedsCheck) return false;
    if (/safekeepers check|"protection"/.test(name))
      return setup.isProtected && (setup.heedsCheck || !this.world.resources.saysSafe);
    if (name.includes('keep-branch')) return !neon.pageserver!.cannotServe(timeline!);
    if (lead.includes('no longer wanted, lift the seals')) return stillNeeded(this.world, lead).length === 0;
    if (/delete pv|"pageservers"/.test(name)) return false;
    if (name.startsWith('kubectl safekeepers rescue') && neon.timelines.some((each) => each.isWantedAgain))
      return false;
    if (/^kubectl delete .*skt/.test(name)) return timeline?.isDeleted === true || !/on purpose|instead/.test(lead);
    if (name.includes('--gone') && lead.includes('Unless you can repair its files')) return true;
    const givenUp = [...name.matchAll(/--gone (\S+)|repair (\d+) .*--accept-loss/g)];
    return givenUp
      .flatMap((match) => match.findLast(Boolean)!.split(',').map(Number))
      .every((id) => isGoneForGood(this.world, id));
  }

  /** An alternative waits while the recommended step is possible. A machine comes back only when the history says so. */
  private hasBetter({ role }: Piece, pieces: readonly Piece[]): boolean {
    const isPossible = (piece: Piece) =>
      piece.role === 'Recommended' && !this.isLastResort(piece) && !this.followed.has(piece.name);
    return role === 'Alternative' && pieces.some(isPossible);
  }

  /** Whoever has cordoned a node had a reason. */
  private isLastResort({ name, chore }: Piece): boolean {
    return (
      (chore && !chore.perform) ||
      /start-now|lets the safekeeper start|uncordon|force-donor|skip-partial|gives up|finds the pageserver/.test(name)
    );
  }

  private isDue(piece: Piece, shownSinceS: number): boolean {
    const attempts = this.followed.get(piece.name) ?? [];
    const waitS = attempts.length > 0 ? RELUCTANCE_S + LOOK_S : this.isLastResort(piece) ? RELUCTANCE_S : PATIENCE_S;
    return attempts.length < ATTEMPTS_MAX && this.nowS - shownSinceS >= waitS;
  }

  /** `limit` stands for Ctrl-C, when `rescue` follows the operator for too long. */
  private async follow(piece: Piece, limit: string): Promise<void> {
    const { world, checks } = this;
    const { name, chore } = piece;
    this.tell(`a person ${chore ? '' : 'runs '}${name}`);
    this.last = { name, text: '' };
    this.followed.set(name, [...(this.followed.get(name) ?? []), this.nowS]);
    await checks.during(piece, async () => {
      if (chore) {
        await chore.perform!(world, piece);
        return;
      }
      const result = await this.run(name.includes('safekeepers rescue') ? name + limit : name);
      world.trace?.(`${result.text}exit code ${result.code}`);
      this.last = { name, text: result.text };
      if (isRefusal(name, result) && (await this.staysAdvised(piece)))
        checks.ofRefusal(piece, result.text + (await this.run(STATUS)).text);
    });
  }

  /** Otherwise something has changed since the advice was given, which the operator takes up to a scan to notice. */
  private async staysAdvised({ name }: Piece): Promise<boolean> {
    for (const endS = this.nowS + SCAN_S; this.nowS < endS; await this.world.pass(2))
      if (!(await this.look()).pieces.some((each) => each.name === name)) return false;
    return true;
  }

  private run(line: string): Promise<Result> {
    return runCommand(this.world, this.terminal, line, (text) => {
      this.checks.noteWarning(text);
      if (text.includes('stop that compute before the rescue')) this.stopForeignComputes(text);
    });
  }

  /** A person knows which compute has started since the loss. Here its term stands in for that knowledge. */
  private stopForeignComputes(plans: string): void {
    for (const timeline of this.world.neon.liveTimelines) {
      const { survivor, foreignTerm } = rescueOf(this.world, timeline) ?? {};
      const isMeant = plans.includes(timeline.id) && survivor !== undefined && foreignTerm !== undefined;
      if (isMeant && timeline.compute?.leader?.term === Number(foreignTerm)) timeline.compute = undefined;
    }
  }

  private get isRescueUnderWay(): boolean {
    return this.world.neon.timelines.some((each) => isUnderWay(rescueOf(this.world, each)));
  }

  private get nowS(): number {
    return this.world.time.nowMs / 1_000;
  }
}

/** A rescue that has begun may outlast the command, or need another step. */
function isRefusal(name: string, { code, text }: Result): boolean {
  return code !== 0 && !(name.includes('safekeepers rescue') && text.includes('to go on: rescue'));
}
