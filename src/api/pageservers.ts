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
      .describe(
        "Addresses of the pageservers' management APIs. When urls and pods are absent, the operator asks the storage " +
          'controller for the addresses.',
      )
      .optional(),
    pods: podsSchema('pageserver', 9898)
      .describe(
        "The pageservers' pods, in this namespace. When pods and urls are absent, the operator asks the storage " +
          'controller for the addresses.',
      )
      .optional(),
    tokenSecretRef: tokenSecretRefSchema.optional(),
    autoRescue: flag()
      .describe(
        'Whether the operator starts a rescue without asking you when a timeline has lost its quorum. It does so only if no known ' +
          'commit is lost, and if the timeline was idle before the loss or its compute has reconnected since. A lost volume ' +
          'that turns up after the rescue cannot be used again.',
      )
      .prefault(false),
  }),
  {
    cel: '!(has(self.urls) && has(self.pods))',
    holds: ({ urls, pods }) => urls === undefined || pods === undefined,
    message: 'must have at most one of urls and pods',
  },
).describe(
  "Where Neon's pageservers are. The operator needs this field to notice that a replica lacks WAL which a pageserver has read, " +
    'and to rescue a timeline that has lost all its replicas. Only a rescue changes anything on a pageserver. When ' +
    'absent, the operator asks no pageserver.',
);
