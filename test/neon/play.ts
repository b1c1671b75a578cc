import { HISTORIES } from './histories.ts';
import { type Mode, Site } from './site.ts';
import { soak } from './soak.ts';

// One history in the namespaces of ./isolate. Prints its verdict as JSON, and its story on standard error.
const [name = '', mode, minutes, seed] = process.argv.slice(2);
const history = name === 'soak' ? soak(Number(minutes), Number(seed)) : HISTORIES[name]!;
const site = await Site.start(mode as Mode, history);
await history.play(site).catch((error: Error) => site.check(false, error.message));
console.log(JSON.stringify(await site.judge()));
process.exit(0);
