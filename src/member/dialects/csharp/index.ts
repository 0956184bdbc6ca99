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
import { partitionActivator } from './ownership.ts';
import { partitionIdentity } from './partition-identity/index.ts';
import { placement } from './placement.ts';
import { pubSub } from './pubsub.ts';
import { storage } from './storage.ts';
import { topology } from './topology.ts';

/** Proto.Actor on .NET, 1.x. */
export const csharp: ClusterDialect = {
  name: 'csharp',
  names,
  envelope,
  gossip,
  topology,
  ownership: partitionActivator,
  lookups: { 'partition-identity': partitionIdentity, storage },
  defaultLookup: 'partition-identity',
  placement,
  grain,
  pubSub,
  consul,
  kubernetes,
  // Peers remove a member 50 ms after its Consul entry was removed (cluster.md §13).
  lingerMs: 500,
  ...clusterMessages(GossipRequestSchema, GossipResponseSchema, ActivationResponseSchema),
};
