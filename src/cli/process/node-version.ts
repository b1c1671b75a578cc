/** The oldest supported major version of Node. package.json names it too, but npm only warns about an older Node. */
const OLDEST = 26;

/** Why this version of Node cannot run the program; undefined when it can. */
export function explainOldNode(version: string): string | undefined {
  if (Number.parseInt(version, 10) >= OLDEST) return undefined;
  return `Node ${version} is too old: this program needs Node ${OLDEST} or later`;
}

/** Call it before anything else is loaded, because an old Node cannot even parse the rest. */
export function requireNode(): void {
  const problem = explainOldNode(process.versions.node);
  if (problem === undefined) return;
  process.stderr.write(`error: ${problem}\n`);
  process.exit(1);
}
