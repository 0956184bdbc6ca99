import { clusterMessages } from '../cluster-messages.ts';
import type { ClusterDialect } from '../dialect.ts';
import { consul } from './consul.ts';
import { envelope } from './envelope.ts';
import { ActivationResponseSchema } from './gen/activation_pb.ts';
import { GossipRequestSchema, GossipResponseSchema } from './gen/gossip_pb.ts';
import { gossip } from './gossip.ts';
import { grain } from './grain.ts';
import { kubernetes } from './kubernetes.ts';
import { names } from './names.ts';
import { disthash } from './ownership.ts';
import { partition } from './partition.ts';
import { placement } from './placement.ts';
import { pubSub } from './pubsub.ts';
import { topology } from './topology.ts';

/** Proto.Actor on Go since 2022-04. Supports both wire formats: P (older builds) and S (since 2025-08). */
export const go: ClusterDialect = {
  name: 'go',
  names,
  envelope,
  gossip,
  topology,
  ownership: disthash,
  lookups: { partition },
  defaultLookup: 'disthash',
  // cluster.md §2.1
  isApplicationId: (id) => !/^[0-9a-f]{32}$/.test(id),
  placement,
  grain,
  pubSub,
  consul,
  kubernetes,
  // The same time as in Go. If a Go node (since 2025-08) gets no reply, it may evict itself (go-s.md §4.2).
  lingerMs: 2000,
  hasSeveralWireForms: true,
  canEvictItself: true,
  ...clusterMessages(GossipRequestSchema, GossipResponseSchema, ActivationResponseSchema),
};
