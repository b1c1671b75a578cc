// Installs the servers for the tests of remote storage, which would be skipped without them.
import { findAzurite } from '../test/support/remote-storage/azurite.ts';
import { findVersitygw } from '../test/support/remote-storage/versitygw.ts';

for (const found of await Promise.all([findAzurite(), findVersitygw()])) {
  if ('missing' in found) throw new Error(found.missing);
}
