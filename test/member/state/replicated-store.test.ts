// PROTOGATE_NATS_SERVER selects another version of the server. Since 2.12, the store confirms with a conditional write.
import { storeCompliance } from './compliance.ts';
import { natsClusterRig } from './rigs.ts';

storeCompliance('replicated NATS KV', natsClusterRig, { hasServer: false });
