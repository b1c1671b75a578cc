import { afterAll, expect, test } from 'vitest';
import { TENANT } from '../support/agent/test-agent.ts';
import { follow, paste, type Placeholders, run } from './commands.ts';
import { type ShellBlock, shellBlocks } from './markdown.ts';
import { diskOf, fillDisks, removeAll, ROLLED_OUT, TIMELINES } from './safekeepers.ts';

const RUNBOOKS = [
  'runbooks/alerts',
  'guides/operations',
  'runbooks/troubleshooting',
  'guides/replacing',
  'guides/dead-nodes',
  'runbooks/lost-timelines',
].map((name) => `docs/${name}.md`);
const TIMELINE = TIMELINES[2]!;

/** Commands that cannot run on the node, and why. */
const LEFT_OUT: ReadonlyArray<readonly [RegExp, string]> = [
  [/^psql /, 'there is no compute'],
  [/storage-controller\./, 'there is no storage controller'],
  [/^claim=/, 'no claim is being deleted: dead-nodes has one'],
  [/…/, 'the reader has to complete it'],
];

/** The cluster is healthy and has one node, so these must refuse, and for this reason. All other commands must succeed. */
const REFUSALS: ReadonlyArray<readonly [RegExp, RegExp]> = [
  [/safekeepers (approve|force-donor) /, /refused: .* has no open proposal/],
  [/safekeepers check /, /exit code 1[^]*MajorityOnOneNode/],
  [/--new-disk/, /refused: safekeeper 3 runs/],
  [/safekeepers replace /, /refused: safekeeper 4 /],
  [/safekeepers drain /, /refused: (safekeeper 4 |only the storage controller)/],
  [/--from s3:[^]*--all-lost/, /snapshot written[^]*refused: The archive is too old/],
];

/** A block that retires a safekeeper comes last. */
const retires = ({ text }: ShellBlock) => Number(text.includes('{"replace":'));
const STOPPING = 'Stopping a safekeeper';
const BLOCKS = RUNBOOKS.flatMap((page) => shellBlocks(page).map((block) => ({ page, ...block })))
  .filter(({ heading }) => heading !== STOPPING)
  .sort((a, b) => retires(a) - retires(b));

let name: string;

afterAll(() => run('kubectl config set-context --current --namespace=default'));

test('a healthy cluster, an old disk, a new one and remote storage', async () => {
  await removeAll();
  await follow('docs/start/install.md', 'The operator');
  await follow('docs/start/install.md', 'Safekeepers');
  await run(ROLLED_OUT);
  await fillDisks();
  await follow('docs/start/install.md', 'The commands on your machine', { DIR: await diskOf(3) });
  name = await run(`kubectl get skt -n neon -o name | grep ${TIMELINE} | cut -d/ -f2`);
  await run(`rm -rf old-disk new-disk bucket; cp -a ${await diskOf(3)} old-disk; mkdir -p new-disk bucket/${TENANT}
    cp old-disk/safekeeper.id new-disk; cp -a old-disk/${TENANT}/${TIMELINE} bucket/${TENANT}
    rm bucket/*/*/{safekeeper.control,*.partial}`);
  await run('kubectl config set-context --current --namespace=neon');
});

async function placeholders(): Promise<Placeholders> {
  const pods = await run('kubectl get pods safekeeper-{1,2,3} -o jsonpath={.items[*].status.podIP}');
  const urls = pods.split(' ').map((address) => `http://${address}:7676`);
  return {
    'skc NAME': 'skc neon',
    NAME: name,
    CLUSTER: 'neon',
    VOLUME: '"$(kubectl get pvc data-safekeeper-3 -o jsonpath={.spec.volumeName})"',
    POD: 'safekeeper-3',
    'repair ID': 'repair 3 --yes',
    'inspect ID': 'inspect 3',
    DIR: 'old-disk',
    URLS: urls.slice(0, 2).join(),
    TENANT,
    TIMELINE,
    '/mnt/old-disk': 'old-disk',
    'data-dir /data': 'data-dir new-disk',
    '(s3|azure)://\\S+': '"file://$PWD/bucket"',
    ...Object.fromEntries(urls.map((url, index) => [`http://safekeeper-${index + 1}:7676`, url])),
  };
}

test('a safekeeper is stopped, its disk can be changed, and it starts again', async () => {
  await follow('docs/runbooks/lost-timelines.md', STOPPING, { POD: 'safekeeper-3' });
  const inside = (command: string) => run(`kubectl exec safekeeper-3 -c rescue -- ${command}`);
  const inspected = async () => JSON.parse(await inside('safekeeper-operator inspect /data --json'));
  await expect.poll(inspected).toMatchObject({ safekeeper_id: 3, in_use_by: null, sound: true });
  await run('kubectl cp -c rescue rescue.json safekeeper-3:/data/copied');
  await inside('rm /data/copied');
  await run('kubectl delete pod safekeeper-3');
  await expect.poll(() => run('kubectl wait pod/safekeeper-3 --for=condition=Ready')).toBeTruthy();
});

test.for(BLOCKS)('$page: $heading', async ({ text }, { skip }) => {
  const [, why] = LEFT_OUT.find(([pattern]) => pattern.test(text)) ?? [];
  skip(why !== undefined, why);
  // The block before may have deleted a pod or an object, or made files. A terminating pod is still ready.
  await expect.poll(() => run('kubectl get pod safekeeper-3 -o jsonpath={.metadata.deletionTimestamp}')).toBe('');
  await expect.poll(() => run(`kubectl wait pod/safekeeper-3 skc/neon skt/${name} --for=condition=Ready`)).toBeTruthy();
  await run('kubectl wait skt --all --for=condition=Ready --timeout=2m');
  const pasted = paste(`rm -rf timeline.tar new-disk/${TENANT}\n${text}`, await placeholders());
  const [, refusal] = REFUSALS.find(([pattern]) => pattern.test(text)) ?? [];
  if (refusal === undefined) await pasted;
  else await expect(pasted).rejects.toThrow(refusal);
});
