// `make picture`: the status page of made-up objects, for the README.
import { resolve } from 'node:path';
import { statusPage } from '../../src/status/page/page.ts';
import { pageContext } from '../../src/status/page/page-data.ts';
import { dataOf, lostDisk } from '../../test/support/status/scenes.ts';
import { runChromium } from '../../test/support/chromium.ts';

const { overview, nowMs } = dataOf(lostDisk(240));
const path = resolve(import.meta.dirname, '../../docs/guides/status-page.webp');
const size = ['--window-size=1200,660', '--force-device-scale-factor=1.5'];
await runChromium(statusPage(overview, pageContext(nowMs)), ...size, `--screenshot=${path}`);
