import { FAULTS } from '../machine/nodes.ts';
import type { Actions } from './action.ts';
import { killNeighbours } from './machines.ts';

/** They need `nodes` in the set-up. */
export const NODE_ACTIONS = {
  nodeFails(world, { safekeeper, pick }) {
    const { nodes, time } = world;
    if (nodes === undefined) return;
    const [node, fault] = [nodes.hostOf(safekeeper), pick(['Off', 'Off', ...FAULTS])];
    nodes.fail(node, fault);
    const neighbours = fault === 'Off' ? killNeighbours(world, pick) : [];
    // They need no local volume, and get another node.
    for (const { start } of neighbours) time.after(pick([5, 30, 60]) * 1_000, start);
    return [`${node} is ${fault}`, ...neighbours.map(({ name }) => name)].join(', with ');
  },

  nodeReturns({ nodes }, { pick }) {
    const node = pick(nodes?.down ?? []);
    if (node === undefined) return;
    nodes!.bringBack(node);
    return `${node} is back`;
  },

  deleteNode({ nodes }, { pick }) {
    const node = pick(nodes?.down ?? []);
    if (node === undefined) return;
    nodes!.deleteObject(node);
    return `the object of ${node} is deleted`;
  },

  cordon({ nodes }, { safekeeper }) {
    if (nodes === undefined) return;
    const node = nodes.hostOf(safekeeper);
    nodes.cordon(node, !nodes.isCordoned(node));
    return `${node} is ${nodes.isCordoned(node) ? 'cordoned' : 'uncordoned'}`;
  },

  async drainNode({ nodes, protection, kubernetes }, { safekeeper }) {
    const node = nodes?.hostOf(safekeeper);
    if (node === undefined || nodes!.down.includes(node) || !kubernetes.isUp) return;
    nodes!.cordon(node);
    return `${node} is cordoned, and its drain ${(await protection!.drain(safekeeper)) ? 'evicts the pod' : 'is refused'}`;
  },
} satisfies Actions;
