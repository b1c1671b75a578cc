import { shellWord } from '../base/text.ts';
import type { TenantTimelineId } from './ids.ts';

// Every command that a status or a message recommends to a person is composed in this file.

/** What a person should do. */
export interface Advice {
  /** One or more sentences, without the last full stop. */
  readonly text: string;
  /** The command that carries out the last sentence of `text`. */
  readonly action?: Action | undefined;
  /**
   * The end of the last sentence, if `action` stands inside that sentence, as in "Some rescues are blocked, and `<command>` says what
   * blocks them". May be empty.
   */
  readonly rest?: string | undefined;
  /** Whole sentences that follow the advice: alternatives, or how to keep the problem from recurring. */
  readonly note?: string | undefined;
}

/** One piece of advice, or several in their order. */
export type Steps = Advice | readonly Advice[];

/** What is wrong, in whole sentences, and its remedy. */
export interface Alarm {
  readonly message: string;
  readonly advice: Steps;
}

/** A command that a piece of advice can recommend. Its namespace, cluster and object are filled in later, from an {@link Address}. */
export type Action = Verb | KubectlAction | OtherAction;

type Verb =
  /**
   * Restarts the pod of `safekeeper`, which is a safekeeper's id or a pod's name. Recommend this command only if the restart is allowed,
   * that is, if `blockersOf` finds no reason against it.
   */
  | { readonly kind: 'Repair'; readonly safekeeper: number | string; readonly newDisk?: boolean }
  /** Restarts all safekeepers at once. Advise this only if `planRestartOfAll` allows that restart. */
  | { readonly kind: 'RepairAll' }
  | { readonly kind: 'RepairReplica'; readonly safekeeper: string; readonly timeline: string }
  /** Gives the safekeeper a new disk, although the old one may have the last copy of commits. */
  | { readonly kind: 'GiveUpDisk'; readonly safekeeper: number }
  | { readonly kind: 'Replace'; readonly safekeeper: number; readonly by: number }
  /**
   * `Rescue` is the command `rescue`. Advise it only if that command needs no further options. `ShowRescue` is `rescue --dry-run`, which
   * only prints the rescue plans and what each of them needs.
   */
  | { readonly kind: 'Rescue' | 'ShowRescue' }
  | { readonly kind: 'RescueWithout'; readonly gone: readonly number[]; readonly deletesOutdated: boolean }
  | { readonly kind: 'Resume'; readonly of: 'Cluster' | 'Timeline' }
  | { readonly kind: 'ApproveAll'; readonly selector: string }
  | { readonly kind: 'RescueTimeline' | 'CancelRescue' | 'Approve' | 'ForceDonor' | 'ShowTimeline' }
  | { readonly kind: 'Status' | 'Watch' | 'Check' | 'PrintPatches' };

type KubectlAction =
  | { readonly kind: 'SetCluster' | 'SetTimeline'; readonly spec: object }
  | { readonly kind: 'AnnotateTimeline'; readonly key: string; readonly value: string }
  | { readonly kind: 'DeleteObject' | 'DescribeCluster' | 'DescribeWorkloads' | 'ListPods' | 'ListRefusals' }
  | { readonly kind: 'DeleteObjects'; readonly selector: string }
  | { readonly kind: 'ShowSetting'; readonly field: string }
  | { readonly kind: 'AnnotatePod'; readonly pod: string; readonly key: string; readonly value: string }
  | { readonly kind: 'DeletePod'; readonly pod: string }
  | { readonly kind: 'Logs'; readonly pod: string; readonly container?: string | undefined }
  | { readonly kind: 'RetryWorkloads'; readonly key: string; readonly value: string }
  | { readonly kind: 'CreateToken'; readonly secret: string };

type OtherAction =
  | { readonly kind: 'Protect' | 'ApplyInput' | 'ListOperators' | 'InspectRemoteStorage' }
  /** Installs the CRDs. `program` is the command that runs safekeeper-operator in the reader's shell. */
  | { readonly kind: 'InstallKinds'; readonly program: string }
  | { readonly kind: 'Uncordon' | 'TaintOutOfService'; readonly nodes: readonly string[] }
  | { readonly kind: 'DeleteVolume'; readonly volume: string }
  | { readonly kind: 'DeleteWebhook'; readonly name: string }
  | { readonly kind: 'Exec'; readonly pod: string; readonly container: string; readonly words: readonly string[] }
  | { readonly kind: 'CopyPullSecret'; readonly secret: string; readonly from: string }
  | { readonly kind: 'PatchWorkload'; readonly type: string; readonly name: string; readonly patch: readonly object[] }
  /** Commands that work on the data directory of a stopped safekeeper. */
  | { readonly kind: 'Quarantine' | 'RestoreMissing' }
  /** Each step runs only if the one before has succeeded. */
  | { readonly kind: 'Sequence'; readonly steps: readonly Action[] }
  | { readonly kind: 'Get'; readonly url: string }
  | { readonly kind: 'Send'; readonly method: string; readonly url: string; readonly body: object }
  /**
   * An HTTP request to Neon's API. `rest` is appended to the timeline's URL path. The advice's text names the server.
   */
  | { readonly kind: 'Request'; readonly method: string; readonly rest: string };

/**
 * A command line without the program's name and without the flags that select a Kubernetes cluster. The name and the flags are added
 * later, from a {@link Reader}.
 */
export interface Invocation {
  readonly program: 'Kubectl' | 'Plugin' | 'Decode';
  readonly args: string[];
  readonly containerArgs?: string[] | undefined;
}

/** How the person who reads a command runs it: under which program name, and against which Kubernetes cluster. */
export interface Reader {
  /** The name under which the person runs our commands; `kubectl safekeepers` by default. */
  readonly program?: string | undefined;
  /** The flags that select the person's Kubernetes cluster, with a leading space, such as ` --context prod`. */
  readonly connectionArguments?: string | undefined;
}

/** The namespace and the objects that a command applies to. */
export interface Address extends Reader {
  /** Undefined if the command uses the default namespace of the kubectl context. */
  readonly namespace: string | undefined;
  /** Name of the SafekeeperCluster. */
  readonly cluster?: string | undefined;
  /** Name of the SafekeeperTimeline. */
  readonly object?: string | undefined;
  readonly timeline?: Readonly<Record<keyof TenantTimelineId, string>> | undefined;
}

/** An {@link Address} that names no namespace, for programs that know nothing of Kubernetes: the library, `restore` and `inspect`. */
export const ANYWHERE: Address = { namespace: undefined };

export const DELETE_REPLICA: Action = { kind: 'Request', method: 'DELETE', rest: '?only_local=true' };
export const MAKE_OBJECTS: Action = { kind: 'SetCluster', spec: { inventory: { timelines: 'UnderReplicated' } } };

/** Advice as text for a message, such as "Uncordon the node: `kubectl uncordon node-3`." */
export function describeAdvice(steps: Steps, address: Address): string {
  return partsOf(steps, address)
    .map((part) => describePart(part, address))
    .join('');
}

/** A text, and the command that follows it. */
export interface Part {
  readonly text: string;
  readonly pipeline?: Invocation[] | undefined;
}

/** Splits advice into texts and commands. {@link describePart} later adds the program name and the connection flags to each command. */
export function partsOf(steps: Steps, address: Address): Part[] {
  const parts: Part[] = [];
  let open = '';
  for (const { text, action, rest, note = '' } of [steps].flat()) {
    open += open === '' ? text : ` ${text}`;
    if (action !== undefined) {
      const [lead, command] = [open + (rest === undefined ? ': ' : ' '), compose(action, address)];
      parts.push(
        typeof command === 'string' ? { text: `${lead}\`${command}\`` } : { text: lead, pipeline: [command].flat() },
      );
      open = rest ?? '';
    }
    open += note === '' ? '.' : `. ${note}`;
  }
  return [...parts, { text: open }];
}

export function describePart({ text, pipeline }: Part, reader: Reader): string {
  return pipeline === undefined ? text : `${text}\`${pipe(pipeline, reader)}\``;
}

/** The action as one line for a shell. */
export function commandOf(action: Action, address: Address): string {
  const command = compose(action, address);
  return typeof command === 'string' ? command : pipe([command].flat(), address);
}

/** The action as an {@link Invocation}. Undefined unless the action is a single call of kubectl. */
export function invocationOf(action: Action, address: Address): Invocation | undefined {
  const command = compose(action, address);
  return typeof command === 'string' || Array.isArray(command) ? undefined : command;
}

function pipe(calls: readonly Invocation[], reader: Reader): string {
  return calls.map((call) => lineOf(call, reader)).join(' | ');
}

export function lineOf({ program, args, containerArgs }: Invocation, reader: Reader): string {
  if (program === 'Decode') return quote(['base64', '-d', ...args]);
  const start = program === 'Kubectl' ? 'kubectl' : (reader.program ?? 'kubectl safekeepers');
  const end = containerArgs === undefined ? '' : ` -- ${quote(containerArgs)}`;
  return `${start} ${quote(args)}${reader.connectionArguments ?? ''}${end}`;
}

// oxlint-disable-next-line complexity
function compose(action: Action, address: Address): Invocation | Invocation[] | string {
  const { namespace, cluster, object } = address;
  const { tenantId = 'TENANT', timelineId = 'TIMELINE' } = address.timeline ?? {};
  const inNamespace = flag('-n', namespace);
  const inCluster = [...inNamespace, ...flag('--cluster', cluster)];
  const patch = (spec: object) => [...inNamespace, '--type=merge', '-p', JSON.stringify({ spec })];
  switch (action.kind) {
    case 'Repair':
      return own('repair', action.safekeeper, action.newDisk === true ? '--new-disk' : undefined, ...inCluster);
    case 'RepairAll':
      return own('repair', '--all', ...inCluster);
    case 'RepairReplica':
      return own('repair', action.safekeeper, '--timeline', action.timeline, ...inCluster);
    case 'GiveUpDisk':
      return own('repair', action.safekeeper, '--new-disk', '--accept-loss', ...inCluster);
    case 'Replace':
      return own('replace', action.safekeeper, '--by', action.by, ...inCluster);
    case 'Rescue':
      return own('rescue', ...inNamespace);
    case 'ShowRescue':
      return own('rescue', ...inNamespace, '--dry-run');
    case 'RescueWithout':
      // The command names the SafekeeperCluster, because a second cluster in the namespace may have the same safekeeper ids.
      return own('rescue', `skc/${cluster}`, ...inNamespace, ...consentFlags(action.gone, action.deletesOutdated));
    case 'RescueTimeline':
      return own('rescue', object, ...inNamespace);
    case 'CancelRescue':
      return own('rescue', `skt/${object}`, ...inNamespace, '--cancel');
    case 'Approve':
      return own('approve', object, ...inNamespace);
    case 'ApproveAll':
      return own('approve', '-l', action.selector, ...inNamespace);
    case 'ForceDonor':
      return own('force-donor', object, ...inNamespace);
    case 'Resume':
      return own('resume', action.of === 'Cluster' ? `skc/${cluster}` : `skt/${object}`, ...inNamespace);
    case 'ShowTimeline':
      return own('status', `skt/${object}`, ...inNamespace);
    case 'Status':
      return own('status', ...inNamespace);
    case 'Watch':
      return own(...inNamespace, '--watch');
    case 'Check':
      return own('check', ...inNamespace);
    case 'PrintPatches':
      return own('check', ...inNamespace, '--patch');
    case 'Protect':
      return [own('check', ...inNamespace), kubectl('apply', '-f', '-')];
    case 'InstallKinds':
      return `${action.program} crds | ${commandOf({ kind: 'ApplyInput' }, address)}`;
    case 'ApplyInput':
      return kubectl('apply', '-f', '-');
    case 'SetCluster':
      return kubectl('patch', 'skc', cluster, ...patch(action.spec));
    case 'SetTimeline':
      return kubectl('patch', 'skt', object, ...patch(action.spec));
    case 'AnnotateTimeline':
      return kubectl('annotate', '--overwrite', 'skt', object, ...inNamespace, `${action.key}=${action.value}`);
    case 'DeleteObject':
      return kubectl('delete', ...inNamespace, 'skt', object);
    case 'DeleteObjects':
      return kubectl('delete', ...inNamespace, 'skt', '-l', action.selector);
    case 'DescribeCluster':
      return kubectl('describe', 'skc', cluster, ...inNamespace);
    case 'ShowSetting':
      return kubectl('get', 'skc', cluster, ...inNamespace, '-o', `jsonpath={.spec.${action.field}}`);
    case 'DescribeWorkloads':
      return kubectl('describe', 'deployments,pods', ...inNamespace);
    case 'ListPods':
      return kubectl('get', 'pods', '-o', 'wide', ...inNamespace);
    case 'ListRefusals':
      return kubectl('get', 'events', ...inNamespace, '--field-selector', 'reason=FailedCreate');
    case 'ListOperators':
      return kubectl('get', 'pods', '-A', '-l', 'app.kubernetes.io/name=safekeeper-operator');
    case 'AnnotatePod':
      return kubectl('annotate', '--overwrite', 'pod', action.pod, ...inNamespace, `${action.key}=${action.value}`);
    case 'RetryWorkloads':
      return kubectl('annotate', '--overwrite', 'sts,rs', '--all', ...inNamespace, `${action.key}=${action.value}`);
    case 'DeleteWebhook':
      return kubectl('delete', 'mutatingwebhookconfiguration', action.name);
    case 'DeletePod':
      return kubectl('delete', 'pod', action.pod, ...inNamespace);
    case 'Logs':
      return kubectl('logs', action.pod, ...flag('-c', action.container), ...inNamespace);
    case 'Exec':
      return {
        ...kubectl('exec', ...inNamespace, action.pod, '-c', action.container),
        containerArgs: [...action.words],
      };
    case 'Uncordon':
      return kubectl('uncordon', ...action.nodes);
    case 'TaintOutOfService':
      return kubectl('taint', 'node', ...action.nodes, 'node.kubernetes.io/out-of-service=nodeshutdown:NoExecute');
    case 'DeleteVolume':
      return kubectl('delete', 'pv', action.volume);
    case 'CreateToken':
      return kubectl('create', 'secret', 'generic', action.secret, ...inNamespace, '--from-file=token');
    case 'CopyPullSecret': {
      const { secret, from } = action;
      const read = kubectl('get', 'secret', secret, '-n', from, '-o', 'jsonpath={.data.\\.dockerconfigjson}');
      const source = '--from-file=.dockerconfigjson=/dev/stdin';
      const create = kubectl('create', 'secret', 'docker-registry', secret, ...inNamespace, source);
      return [read, { program: 'Decode', args: [] }, create];
    }
    case 'PatchWorkload': {
      const call = kubectl('patch', action.type, action.name, ...inNamespace, '--type=json');
      return `${lineOf(call, address)} --patch=${shellWord(JSON.stringify(action.patch))}`;
    }
    case 'Quarantine':
      return `mkdir -p quarantine && mv ${tenantId}/${timelineId} quarantine/${tenantId}_${timelineId}_$(date +%s)`;
    case 'RestoreMissing':
      return `safekeeper-operator ${MENTIONS.restoreMissing}`;
    case 'InspectRemoteStorage':
      return `safekeeper-operator ${MENTIONS.inspectRemoteStorage} URL --tenant ${tenantId} --timeline ${timelineId}`;
    case 'Sequence':
      return action.steps.map((step) => commandOf(step, address)).join(' && ');
    case 'Get':
      return quote(['curl', action.url]);
    case 'Send': {
      const body = ['-H', 'content-type: application/json', '-d', JSON.stringify(action.body)];
      return quote(['curl', '-X', action.method, action.url, ...body]);
    }
    case 'Request':
      return `${action.method} /v1/tenant/${tenantId}/timeline/${timelineId}${action.rest}`;
  }
}

/**
 * Short forms of commands, by which a message mentions a command without giving a complete line to paste. A message uses them if the
 * operator does not know all arguments, or if the message is about many timelines.
 */
export const MENTIONS = {
  restoreMissing: 'restore --missing',
  restoreRepair: 'restore --repair',
  inspectRemoteStorage: 'inspect --remote-storage',
  repairAll: 'repair --all',
  cancelRescue: 'rescue --cancel',
  forceDonorHelp: 'force-donor --help',
  putMembership: 'PUT …/membership',
  abortMigration: '…/safekeeper_migrate_abort',
} as const;

/** The flags of `rescue` by which a person declares safekeepers gone, and allows the deletion of outdated replicas. */
export function consentFlags(gone: readonly number[], deletesOutdated: boolean): string[] {
  return [...(gone.length > 0 ? ['--gone', gone.join()] : []), ...(deletesOutdated ? ['--delete-outdated'] : [])];
}

type Words = ReadonlyArray<string | number | undefined>;

function kubectl(...words: Words): Invocation {
  return { program: 'Kubectl', args: words.flatMap((word) => (word === undefined ? [] : String(word))) };
}

function own(...words: Words): Invocation {
  return { ...kubectl(...words), program: 'Plugin' };
}

function quote(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}

function flag(name: string, value: string | undefined): string[] {
  return value === undefined ? [] : [name, value];
}
