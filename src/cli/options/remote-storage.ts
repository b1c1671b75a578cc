import { InvalidArgumentError, Option } from 'commander';
import { describeError } from '../../base/failure.ts';
import { parseRemoteStorageLocation, type RemoteStorageLocation } from '../../remote-storage/location.ts';

/** `--remote-storage`, by default for commands that send or receive snapshots. */
export function remoteStorageOption(
  purpose = 'remote storage of the safekeepers, for timelines whose WAL is partly there',
): Option {
  return new Option(
    '--remote-storage <url>',
    `${purpose}: the TOML table of a safekeeper's own --remote-storage, file:///path, ` +
      's3://bucket/prefix with the optional query parameters region=, endpoint= and path-style=, or ' +
      'azure://account/container/prefix with ?endpoint= (clouds other than the public one); credentials come from the ' +
      'environment, like AZURE_STORAGE_ACCESS_KEY, or from where the SDKs of AWS and Azure find them',
  ).argParser(parse);
}

function parse(text: string): RemoteStorageLocation {
  try {
    return parseRemoteStorageLocation(text);
  } catch (error) {
    throw new InvalidArgumentError(describeError(error));
  }
}
