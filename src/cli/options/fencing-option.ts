import { Option } from 'commander';
import { FENCING_POLICIES } from '../../domain/recovery/recovery-policy.ts';

/** `--fencing <when>`, with the values of `spec.recovery.fencing`. */
export function fencingOption(): Option {
  return new Option(
    '--fencing <when>',
    "when a connected compute's walproposer may be restarted: at once, after 15 s without an idle moment, or never",
  )
    .choices(FENCING_POLICIES)
    .default('Always');
}
