import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readSystemCas } from '../../src/http/system-cas.ts';
import { fixturePath, readFixture } from '../support/fixtures.ts';

const CERT = fixturePath('tls', 'kubernetes.test.crt');
const PEM = readFixture('tls', 'kubernetes.test.crt').toString().trim();

test("the system's authorities come from its bundle, or from the configured file or directories", () => {
  const directory = mkdtempSync(join(tmpdir(), 'authorities-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'company.pem'), `# company\n${PEM}\n`);
  writeFileSync(join(directory, 'notes.txt'), 'nothing');
  expect(readSystemCas({ SSL_CERT_FILE: CERT })).toEqual([PEM]);
  expect(readSystemCas({ SSL_CERT_DIR: `/nowhere:${directory}` })).toEqual([PEM]);
  expect(readSystemCas({ SSL_CERT_FILE: '/nowhere' })).toEqual([]);
  expect(readSystemCas({ SSL_CERT_FILE: '/nowhere', NODE_EXTRA_CA_CERTS: CERT })).toEqual([PEM]);
});
