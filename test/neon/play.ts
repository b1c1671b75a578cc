import { HISTORIES } from './histories.ts';
import { type Mode, Site } from './site.ts';

// One history in the namespaces of ./isolate. Prints its verdict as JSON, and its story on standard error.
const [name = '', mode] = process.argv.slice(2);
const history = HISTORIES[name]!;
const site = await Site.start(mode as Mode, history);
await history.play(site).catch((error: Error) => site.check(false, error.message));
console.log(JSON.stringify(await site.judge()));
process.exit(0);
