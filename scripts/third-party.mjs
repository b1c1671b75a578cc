// The SBOM and the third-party notices, from what the bundler has included.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Packages with machine code, which are installed beside the bundle. */
export const NATIVE = ['koffi', '@node-rs/crc32'];

const PACKAGE_DIRECTORY = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const LEGAL_FILE = /^(?:.*[-_])?(?:licen[sc]e|copying|notice|copyrightnotice)(?!.*\.[cm]?[jt]s$)/i;
const README_LICENSE = /^(?:#+ *licen[sc]e\b.*|licen[sc]e\r?\n[-=]+)\s+([^]*)/im;

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

/** The text of each file by its name. */
export function thirdPartyFiles(metafile) {
  const packages = shippedPackages(metafile);
  return {
    'sbom.spdx.json': `${JSON.stringify(sbom(readJson('package.json'), packages), null, 2)}\n`,
    'THIRD-PARTY-NOTICES.txt': packages.map(notice).join(`\n${'='.repeat(80)}\n\n`),
  };
}

function shippedPackages({ outputs }) {
  const inputs = Object.values(outputs).flatMap((output) => Object.entries(output.inputs));
  const bundled = new Set(
    inputs.flatMap(([path, { bytesInOutput }]) => (bytesInOutput > 0 ? (PACKAGE_DIRECTORY.exec(path) ?? []) : [])),
  );
  // Each has its machine code in one optional package for each platform.
  const native = NATIVE.flatMap((name) => {
    const { optionalDependencies = {} } = readJson(`node_modules/${name}/package.json`);
    return [name, ...Object.keys(optionalDependencies)].map((each) => `node_modules/${each}`).filter(existsSync);
  });
  const packages = new Map();
  for (const directory of [...bundled, ...native]) {
    const manifest = readJson(join(directory, 'package.json'));
    const license = manifest.license?.type ?? manifest.license ?? manifest.licenses?.[0]?.type;
    if (license === undefined) throw new Error(`${directory} names no license, so it cannot be shipped`);
    const isBundled = bundled.has(directory);
    packages.set(`${manifest.name}@${manifest.version}`, { ...manifest, license, directory, isBundled });
  }
  return [...packages].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
}

function notice(shipped) {
  const { name, version, license } = shipped;
  return `${name}@${version} (${license})\n\n${licenseText(shipped).trim()}\n`;
}

function licenseText({ directory, license, author, repository }) {
  const files = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isFile());
  const read = (pattern) =>
    files.flatMap(({ name }) => (pattern.test(name) ? readFileSync(join(directory, name), 'utf8') : [])).join('\n');
  const text = read(LEGAL_FILE);
  if (text !== '') return text;
  const section = README_LICENSE.exec(read(/^readme/i))?.[1] ?? '';
  if (/copyright/i.test(section)) return section;
  return [
    `The package has no license file. Its terms: https://spdx.org/licenses/${license}.html`,
    ...(author ? [`Author: ${author.name ?? author}`] : []),
    ...(repository ? [`Source: ${repository.url ?? repository}`] : []),
  ].join('\n');
}

function sbom(own, packages) {
  const idOf = ({ name, version }) => `SPDXRef-Package-${`${name}-${version}`.replaceAll(/[^A-Za-z0-9.-]/g, '.')}`;
  const digest = createHash('sha256').update(packages.map(idOf).join()).digest('hex');
  const created = new Date(process.env.SOURCE_DATE_EPOCH ? process.env.SOURCE_DATE_EPOCH * 1_000 : Date.now());
  return {
    spdxVersion: 'SPDX-2.3',
    dataLicense: 'CC0-1.0',
    SPDXID: 'SPDXRef-DOCUMENT',
    name: `${own.name}@${own.version}`,
    documentNamespace: `https://spdx.org/spdxdocs/${own.name}-${own.version}-${digest}`,
    creationInfo: {
      created: created.toISOString().replace(/\.\d+/, ''),
      creators: [`Tool: ${own.name}-${own.version}`],
    },
    packages: [own, ...packages].map(({ name, version, license }) => ({
      SPDXID: idOf({ name, version }),
      name,
      versionInfo: version,
      licenseDeclared: license,
      downloadLocation: 'NOASSERTION',
      filesAnalyzed: false,
      externalRefs: [
        {
          referenceCategory: 'PACKAGE-MANAGER',
          referenceType: 'purl',
          referenceLocator: `pkg:npm/${name.replace('@', '%40')}@${version}`,
        },
      ],
    })),
    relationships: [
      { spdxElementId: 'SPDXRef-DOCUMENT', relationshipType: 'DESCRIBES', relatedSpdxElement: idOf(own) },
      ...packages.map((each) => ({
        spdxElementId: idOf(own),
        relationshipType: each.isBundled ? 'CONTAINS' : 'DEPENDS_ON',
        relatedSpdxElement: idOf(each),
      })),
    ],
  };
}
