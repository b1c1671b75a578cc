import { resolve } from 'node:path';

const fixture = (name: string) => resolve(import.meta.dirname, '../test/fixtures/tls', name);

/** Paths of the files for donors with TLS on 127.0.0.1. */
export const CERTIFICATES = {
  cert: fixture('safekeeper.crt'),
  key: fixture('safekeeper.key'),
  ca: fixture('authority.crt'),
};
