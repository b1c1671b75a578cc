import { defineConfig } from 'vitest/config';
import { COMMON } from '../vitest.config.ts';

/** `make test-real`: what runs against both forms of the API server, and what makes sense on a real one alone. */
export default defineConfig({
  oxc: { target: 'node26' },
  test: {
    ...COMMON,
    include: [
      'test/controllers/sockets/*.test.ts',
      'test/kube/api-server.test.ts',
      'test/demo/api-server/*.test.ts',
      'test/{admin,cli,status}/**/*-api.test.ts',
      'test/**/*.real.test.ts',
    ],
    exclude: ['test/**/*.embedded.test.ts'],
    globalSetup: ['test/support/kubernetes/global-setup.ts'],
  },
});
