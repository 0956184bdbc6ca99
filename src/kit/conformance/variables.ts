import { randomBytes } from 'node:crypto';
import { hostAndPortOf } from '../../member/cluster/members/member.ts';
import { dialects, isClusterDialect } from '../../member/dialects/index.ts';
import type { ExaminedNode } from './examined-node.ts';
import type { KitNode } from './kit-node.ts';
import { KIT_KIND } from './member-node.ts';

/** The values that steps use as `${name}`. `interop/scenarios/README.md` describes them. */
export function variablesOf(tested: ExaminedNode, kit: KitNode): Record<string, unknown> {
  const { node, recognition } = tested;
  const dialect = dialects[recognition.dialect];
  const ofCluster = isClusterDialect(dialect) && {
    names: dialect.names,
    pubSub: recognition.dialect === 'csharp' ? 'cluster.pubsub' : 'cluster',
    gossip: {
      request: dialect.gossip.requestTypeName,
      response: dialect.gossip.requestTypeName.replace('Request', 'Response'),
      memberId: dialect.gossip.memberIdIs === 'sender' ? kit.memberId : recognition.memberId,
      topology: dialect.gossip.keys.topology,
      left: dialect.gossip.keys.left,
    },
  };
  return {
    peer: { address: node.address, id: recognition.memberId },
    kit: {
      address: kit.address,
      ...hostAndPortOf(kit.address),
      id: kit.memberId,
      kind: KIT_KIND,
      get topologyHash() {
        return tested.kit?.cluster.topology.hash;
      },
    },
    ...ofCluster,
    mark: node.program?.mark ?? 0,
    ...(tested.cluster && { cluster: tested.cluster.cluster }),
    unique: randomBytes(6).toString('hex'),
  };
}
