import { Branch } from './branch.ts';
import { lostBulkRows } from './bulk-load.ts';
import { Kubernetes } from './kubernetes.ts';
import { formatFigure, say, until, within } from './machine.ts';
import { CONTROLLER_URL, IDS, Neon, PAGESERVER_TLS_PORT, PAGESERVER_URL, SPARE_ID } from './neon.ts';
import { Pgbench } from './pgbench.ts';
import { POD_LABELS, Safekeeper } from './safekeeper.ts';

/** `Operator`: it heals, but pods get no `restore`. `Plain`: Neon by itself. */
export type Mode = 'Protected' | 'Operator' | 'Plain';

export interface SiteOptions {
  readonly hasGenerations?: boolean;
  readonly namesController?: boolean;
  /** The pageserver keeps WAL in memory for as long as it usually does. */
  readonly isRescue?: boolean;
  /** The tenant has two shards, pageserver and storage controller need tokens, and the pageserver is reached by TLS. */
  readonly isHosted?: boolean;
  readonly hasRemoteStorage?: boolean;
}

/** How a history has ended. */
export interface Verdict {
  readonly lostRows: number;
  /** Branches on which no new compute starts and commits. */
  readonly down: readonly string[];
  /** Everything else that is wrong. */
  readonly faults: readonly string[];
  readonly figures: Readonly<Record<string, number>>;
}

/** A whole Neon, with or without the operator, and its judge. */
export class Site {
  readonly mode: Mode;
  readonly neon: Neon;
  readonly kubernetes: Kubernetes | undefined;
  readonly branches: Branch[] = [];
  /** Of every branch. */
  members = IDS;
  private readonly safekeepers: Safekeeper[];
  private pgbench: Pgbench | undefined;
  private readonly faults: string[] = [];
  private readonly figures: Record<string, number> = {};

  private constructor(mode: Mode, neon: Neon, kubernetes: Kubernetes | undefined) {
    this.mode = mode;
    this.neon = neon;
    this.kubernetes = kubernetes;
    this.safekeepers = [...IDS, SPARE_ID].map((id) => new Safekeeper(id, kubernetes));
  }

  /** With the branch `main`, whose compute writes. All timers have their defaults. */
  static async start(
    mode: Mode,
    {
      hasGenerations = false,
      isRescue = false,
      isHosted = false,
      hasRemoteStorage = true,
      namesController = hasGenerations || isRescue,
    }: SiteOptions,
  ): Promise<Site> {
    const spec = {
      discovery: { pods: { selector: { matchLabels: POD_LABELS } } },
      ...(mode === 'Protected' && { protection: { injectRestore: true } }),
      pageservers: hasGenerations ? {} : { urls: [PAGESERVER_URL] },
      ...(namesController && { storageController: { url: CONTROLLER_URL } }),
    };
    const site = new Site(
      mode,
      new Neon({ hasGenerations, flushesSoon: !isRescue, isHosted }),
      mode === 'Plain' ? undefined : await Kubernetes.start(spec),
    );
    for (const each of site.safekeepers) each.hasRemoteStorage = hasRemoteStorage;
    const startSafekeepers = async () => {
      if (mode === 'Protected') await until('the webhook', () => site.safekeeper(1).wouldBeInjected());
      await Promise.all(IDS.map((id) => site.safekeeper(id).start()));
    };
    await Promise.all([startSafekeepers(), site.neon.start()]);
    if (isHosted && mode !== 'Plain') await site.nameCredentials();
    site.branches.push(new Branch(site.neon, 'main', await site.neon.createTimeline('main')));
    await site.main.start();
    await site.main.commits();
    await site.untilWhole();
    say('Neon is up');
    return site;
  }

  get main(): Branch {
    return this.branches[0]!;
  }

  safekeeper(id: number): Safekeeper {
    return this.safekeepers[id - 1]!;
  }

  /** The machine of these computes dies: the safekeepers hear nothing more, not even that a connection has ended. */
  async killSilently(...branches: Branch[]): Promise<void> {
    for (const each of this.safekeepers) each.stall();
    await Promise.all(branches.map((branch) => branch.kill()));
  }

  async branch(name: string): Promise<Branch> {
    this.branches.push(await this.main.branch(name));
    return this.branches.at(-1)!;
  }

  /** On the branch `main`. */
  async startPgbench(): Promise<Pgbench> {
    this.pgbench ??= await Pgbench.initialize(this.main);
    await this.pgbench.start();
    return this.pgbench;
  }

  /** Acknowledged rows of all clients that the branch does not have. It stops pgbench there, and checks its sums. */
  async countLostRows(branch: Branch): Promise<number> {
    const { lost = 0, faults = [] } = (branch === this.main ? await this.pgbench?.audit() : undefined) ?? {};
    for (const fault of faults) this.check(false, fault);
    return lost + (await branch.lostRows()).length + (await lostBulkRows(branch));
  }

  check(holds: unknown, otherwise: string): void {
    if (!holds) this.faults.push(otherwise);
    if (!holds) say(`FAULT: ${otherwise}`);
  }

  /** Of several values the largest counts. */
  measure(what: string, value: number): void {
    say(`${what}: ${formatFigure(value)}`);
    this.figures[what] = Math.max(value, this.figures[what] ?? value);
  }

  /** Until the operator has read the current pods, and says 3/3 of every branch. */
  async untilWhole(): Promise<void> {
    if (this.kubernetes !== undefined) await until('3/3 replicas', () => this.isSaidToBeWhole());
  }

  /** For a new branch of a retired timeline, which has no replica from which a pageserver could read the WAL up to the branch point again. */
  async crashPageserverOnceSafe(branch: Branch): Promise<void> {
    await branch.start();
    await branch.commits();
    await this.untilWhole();
    await this.neon.killPageserver();
    await this.neon.startPageserver();
  }

  /** Every compute is killed. A new one has every acknowledged row and commits, and the status is true. */
  async judge(): Promise<Verdict> {
    const down: string[] = [];
    let lostRows = 0;
    for (const each of this.safekeepers) each.cutFromComputes(false);
    for (const branch of this.branches) {
      for (const error of branch.errors) this.check(false, `the client of ${branch.name} got an error: ${error}`);
      try {
        await branch.kill();
        branch.isWriting = true;
        await branch.start();
        lostRows += await this.countLostRows(branch);
        const strays = await branch.strayRows();
        this.check(
          strays.length === 0,
          `${branch.name} has rows that should not be there: ${strays.slice(0, 5).join()}`,
        );
        if (!(await branch.commits())) throw new Error('commits hang');
        await branch.untilIngested();
        await branch.amcheck().catch((error: Error) => this.check(false, error.message));
      } catch (error) {
        say(`${branch.name} is down: ${(error as Error).message}`);
        down.push(branch.name);
      }
    }
    if (this.kubernetes !== undefined) await this.judgeStatus(this.kubernetes, down.length + lostRows === 0);
    return { lostRows, down, faults: this.faults, figures: this.figures };
  }

  private async nameCredentials(): Promise<void> {
    const secret = { metadata: { name: 'neon' }, stringData: this.neon.credentials };
    await this.kubernetes!.call('/api/v1/namespaces/default/secrets', 'POST', secret);
    await this.kubernetes!.editCluster({
      tls: { caSecretRef: { name: 'neon' } },
      storageController: { tokenSecretRef: { name: 'neon', key: 'controller' } },
      pageservers: {
        urls: [`https://localhost:${PAGESERVER_TLS_PORT}`],
        tokenSecretRef: { name: 'neon', key: 'pageserver' },
      },
    });
  }

  private async judgeStatus(kubernetes: Kubernetes, isWell: boolean): Promise<void> {
    const saysWhole = await within(isWell ? 180 : 15, () => this.isSaidToBeWhole());
    this.check(!isWell || saysWhole, `all is well, but the status says ${(await kubernetes.clusterStatus()).message}`);
    this.check(isWell || !saysWhole, 'the status says Safe');
    for (const branch of saysWhole ? this.branches : [])
      for (const id of this.members)
        this.check(await branch.replica(id), `the status says 3/3, but ${id} lacks ${branch.name}`);
  }

  private async isSaidToBeWhole(): Promise<boolean> {
    const kubernetes = this.kubernetes!;
    const { state, safekeepers = [] } = await kubernetes.clusterStatus();
    const uids = (await kubernetes.call('/api/v1/namespaces/default/pods')).items.map(({ metadata }) => metadata.uid);
    if (state !== 'AllReplicasPresent' || safekeepers.filter(({ podUid }) => uids.includes(podUid)).length < IDS.length)
      return false;
    const placed = this.branches.filter(({ hasHadCompute }) => hasHadCompute || this.neon.hasGenerations);
    const objects = await Promise.all(placed.map(({ timeline }) => kubernetes.timelineObject(timeline)));
    return objects.every((object) => object?.status?.redundancy === '3/3');
  }
}
