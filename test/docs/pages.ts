import { commandsPage } from './commands.ts';
import { fieldsPage } from './fields.ts';
import { limitsPage } from './limits.ts';
import { metricsPage } from './metrics.ts';
import { troubleshootingPage } from './troubleshooting.ts';

/** Pages of docs/ that are generated from the code. `make docs` writes them, and a test compares them. */
export async function pages(): Promise<Readonly<Record<string, string>>> {
  return {
    'commands.md': await commandsPage(),
    'custom-resources.md': fieldsPage(),
    'limits.md': limitsPage(),
    'metrics.md': await metricsPage(),
    'troubleshooting.md': troubleshootingPage(),
  };
}
