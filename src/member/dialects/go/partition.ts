import { create } from '@bufbuild/protobuf';
import type { IdentityLookupFactory } from '../identity-lookup.ts';
import { IdentityHandoverSchema } from './gen/activation_pb.ts';

const DIRECTORY = 'partition';

/**
 * The lookup `partition` of Go libraries until 2023 (cluster.md §4.6). Owners and requests are those of disthash, but a Go owner chooses the
 * host by round robin and remembers it.
 */
export const partition: IdentityLookupFactory = {
  messages: [IdentityHandoverSchema],
  urgentTypes: [],
  markerActorId: DIRECTORY,
  keepsMarker: true,
  directory: {
    actorId: DIRECTORY,
    handoverRequestType: 'cluster.IdentityHandoverRequest',
    emptyHandover: create(IdentityHandoverSchema),
  },
};
