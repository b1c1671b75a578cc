# Creates five timelines on all safekeepers, as a storage controller does for new branches. No compute writes WAL to them.
apiVersion: batch/v1
kind: Job
metadata:
  name: example-timelines
  namespace: neon
spec:
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 3600
  template:
    spec:
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: create
          image: safekeeper-operator
          command:
            - node
            - --input-type=module
            - --eval
            - |
              import { setTimeout } from 'node:timers/promises';

              const members = [1, 2, 3].map((id) => ({ id, host: `safekeeper-${id}.safekeepers`, pg_port: 5454 }));
              const requestAll = (path, options) =>
                Promise.all(members.map(async ({ host }) => {
                  const response = await fetch(`http://${host}:7676${path}`, { ...options, signal: AbortSignal.timeout(10_000) });
                  const text = await response.text();
                  if (!response.ok) throw new Error(`${host}: ${response.status} ${text}`);
                }));

              console.log('Waiting for the safekeepers');
              while (!(await requestAll('/v1/status').catch(() => false))) await setTimeout(1000);
              for (const digit of 'abcde') {
                const timeline = {
                  tenant_id: '7c1f0e8ab3d94f6a91e2d05c6b74a8f3',
                  timeline_id: digit.repeat(32),
                  mconf: { generation: 1, members, new_members: null },
                  pg_version: 170000,
                  start_lsn: '0/14E8F98',
                };
                await requestAll('/v1/tenant/timeline', { method: 'POST', body: JSON.stringify(timeline) });
                console.log(`Created timeline ${timeline.timeline_id}`);
              }
          resources:
            requests:
              cpu: 10m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
