//go:build !old

package peer

import (
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/proto"

	"protogate/gateway"
)

// The old generator cannot use a type of another file, so go-old has no client for gateway.Nats.
func init() { clusterOps["nats"] = (*node).nats }

// nats calls the kind Nats of the gateways with the generated Go client, as a grain of this node would.
func (n *node) nats(c *command) (any, error) {
	m, err := c.message()
	if err != nil {
		return nil, err
	}
	client := gateway.GetNatsGrainClient(n.cluster, c.Identity)
	var r proto.Message
	start := time.Now()
	switch request := m.(type) {
	case *gateway.PublishRequest:
		r, err = client.Publish(request, n.timeout(c))
	case *gateway.RequestRequest:
		r, err = client.Request(request, n.timeout(c))
	case *gateway.PublishToStreamRequest:
		r, err = client.PublishToStream(request, n.timeout(c))
	default:
		return nil, errors.New("nats takes requests of the service gateway.Nats")
	}
	if e := new(cluster.GrainErrorResponse); errors.As(err, &e) {
		return object{"reason": e.Reason, "message": e.Message, "metadata": e.Metadata, "noResponders": gateway.IsNoResponders(err)}, nil
	}
	n.failed(err, c.Identity, "Nats")
	return answer(r, err, start)
}
