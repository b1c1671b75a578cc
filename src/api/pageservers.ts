import * as z from 'zod';
import { bounds } from './bounds.ts';
import { tokenSecretRefSchema } from './connection.ts';
import { podsSchema } from './discovery.ts';
import { flag, text, URL_FORM } from './fields.ts';
import { listSet } from './lists.ts';
import { withRule } from './rules.ts';

export type PageserverSettings = z.output<typeof pageserversSchema>;

export const pageserversSchema = withRule(
  z.object({
    urls: listSet(text(URL_FORM), bounds.pageserverCountMax)
      .min(1, 'must name at least one pageserver')
      .describe('Addresses of their management APIs. When it and pods are absent, the storage controller names them.')
      .optional(),
    pods: podsSchema('pageserver', 9898)
      .describe('Their pods, in this namespace. When it and urls are absent, the storage controller names them.')
      .optional(),
    tokenSecretRef: tokenSecretRefSchema.optional(),
    autoRescue: flag()
      .describe(
        'Whether a timeline whose quorum is lost goes on without a person, if that gives up nothing that is known to ' +
          'exist, and it was seen at rest. A volume that is found later cannot join.',
      )
      .prefault(false),
  }),
  {
    cel: '!(has(self.urls) && has(self.pods))',
    holds: ({ urls, pods }) => urls === undefined || pods === undefined,
    message: 'must have at most one of urls and pods',
  },
).describe(
  'The pageservers. A timeline whose WAL ends before what they have is not safe, and one without a replica can go on ' +
    'from there. The operator only reads them, except in a rescue. When absent, they are not asked.',
);
