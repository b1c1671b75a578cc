import { findEnvtest } from './find-envtest.ts';

// `make envtest`: prints the directory of the programs, or the reason why there are none with exit code 1.
const found = await findEnvtest();
if ('path' in found) console.log(found.path);
else {
  console.error(found.missing);
  process.exitCode = 1;
}
