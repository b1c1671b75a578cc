import { commandsPage } from './commands.ts';
import { fieldsPage } from './fields.ts';
import { limitsPage } from './limits.ts';
import { metricsPage } from './metrics.ts';
import { troubleshootingPage } from './troubleshooting.ts';

/** Pages of docs/ that are generated from the code. `make docs` writes them, and a test compares them. */
export async function pages(): Promise<Readonly<Record<string, string>>> {
  return {
    'reference/commands.md': await commandsPage(),
    'reference/custom-resources.md': fieldsPage(),
    'reference/limits.md': limitsPage(),
    'reference/metrics.md': await metricsPage(),
    'runbooks/troubleshooting.md': troubleshootingPage(),
  };
}
