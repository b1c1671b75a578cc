// `make picture`: the status page that the operator serves while a pod refills its lost disk, in the simulation.
import { resolve } from 'node:path';
import { parse } from 'yaml';
import { interactiveRuntime } from '../../src/cli/options/kube-options.ts';
import { fixedAccess } from '../../src/kube/access/kube-access.ts';
import { KubeClient } from '../../src/kube/kube-client.ts';
import { statusPages } from '../../src/status/page/serve.ts';
import { runChromium } from '../../test/support/chromium.ts';
import { ExampleCluster } from '../../test/support/docs/example-cluster.ts';
import { readSample } from '../../test/support/docs/samples.ts';

const TIMELINES = 60;
const PATH = resolve(import.meta.dirname, '../../docs/guides/status-page.webp');
const SIZE = ['--window-size=1200,720', '--force-device-scale-factor=1.5'];

const manifest = parse(readSample('protected-cluster'));
await using cluster = await ExampleCluster.start(manifest, { timelines: TIMELINES, busy: 3 });
const { time, resources } = cluster.world;
await cluster.loseDisks(2);
await cluster.until(() => (resources.status.healing?.remaining ?? TIMELINES) <= TIMELINES / 2);

const access = fixedAccess({ server: cluster.url, headers: {}, tls: { verify: false }, namespace: undefined });
await using client = new KubeClient(access, interactiveRuntime());
const clock = time.clock(() => 0);
const page = await statusPages(client, clock, undefined, new AbortController().signal)(new URLSearchParams());
await runChromium(page.text, ...SIZE, `--screenshot=${PATH}`);
