package peer

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// timeout returns an option that replaces all call options by new ones. The library shares its default options, so changes would persist.
func (n *node) timeout(c *command) cluster.GrainCallOption {
	fresh := cluster.NewGrainCallOptions(n.cluster)
	return func(g *cluster.GrainCallConfig) {
		*g = *fresh
		g.Timeout = c.timeout()
	}
}

// withKey returns an option that adds the header Idempotency-Key to all attempts of a call, unless the key is empty.
func (n *node) withKey(key string) cluster.GrainCallOption {
	if key == "" {
		return func(*cluster.GrainCallConfig) {}
	}
	withKey := func(next actor.SenderFunc) actor.SenderFunc {
		return func(ctx actor.SenderContext, target *actor.PID, envelope *actor.MessageEnvelope) {
			envelope.SetHeader("Idempotency-Key", key)
			next(ctx, target, envelope)
		}
	}
	return cluster.WithContext(actor.NewRootContext(n.system, nil, withKey))
}

// failed calls the AfterFailure hook if a request failed.
func (n *node) failed(err error, identity, kind string) {
	if err != nil && n.rev.AfterFailure != nil {
		n.rev.AfterFailure(n.cluster, identity, kind)
	}
}

func (n *node) where(c *command) (any, error) {
	return pidJSON(n.cluster.Get(c.Identity, c.Kind)), nil
}

func (n *node) members(*command) (any, error) {
	if t := n.topology.Load(); t != nil {
		return topologyJSON(t), nil
	}
	return nil, nil
}

func (n *node) publish(c *command) (any, error) {
	m, err := c.message()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout())
	defer cancel()
	publisher := n.cluster.Publisher()
	if c.Init {
		_, err = publisher.Initialize(ctx, c.Topic, cluster.PublisherConfig{IdleTimeout: time.Minute})
		n.failed(err, c.Topic, cluster.TopicActorKind)
		if err != nil {
			return nil, err
		}
	}
	r, err := publisher.Publish(ctx, c.Topic, m)
	n.failed(err, c.Topic, cluster.TopicActorKind)
	if err != nil {
		return nil, err
	}
	return messageJSON(r), nil
}

// subscribe subscribes the grain with the given kind and identity, or the probe if there is no kind.
func (n *node) subscribe(c *command) (any, error) {
	var err error
	if c.Kind != "" {
		_, err = n.cluster.SubscribeByClusterIdentity(c.Topic, cluster.NewClusterIdentity(c.Identity, c.Kind))
	} else {
		_, err = n.cluster.SubscribeByPid(c.Topic, n.probe)
	}
	n.failed(err, c.Topic, cluster.TopicActorKind)
	return err == nil, err
}

func (n *node) unsubscribe(c *command) (any, error) {
	var err error
	if c.Kind != "" {
		_, err = n.cluster.UnsubscribeByClusterIdentity(c.Topic, cluster.NewClusterIdentity(c.Identity, c.Kind))
	} else {
		_, err = n.cluster.UnsubscribeByPid(c.Topic, n.probe)
	}
	n.failed(err, c.Topic, cluster.TopicActorKind)
	return err == nil, err
}

// A client has no gossip actor. The library would dereference nil.
var errClient = errors.New("a client does not gossip")

func (n *node) gossipSet(c *command) (any, error) {
	if n.client {
		return nil, errClient
	}
	if c.Type == "" {
		return true, n.cluster.Gossip.SetStateRequest(c.Key, wrapperspb.String(c.Value))
	}
	m, err := c.message()
	if err != nil {
		return nil, err
	}
	return true, n.cluster.Gossip.SetStateRequest(c.Key, m)
}

func (n *node) gossipGet(c *command) (any, error) {
	if n.client {
		return nil, errClient
	}
	state, err := n.cluster.Gossip.GetState(c.Key)
	if err != nil {
		return nil, err
	}
	result := object{}
	for id, v := range state {
		entry := object{
			"seq":     v.SequenceNumber,
			"localMs": v.LocalTimestampUnixMilliseconds,
			"ageMs":   time.Now().UnixMilli() - v.LocalTimestampUnixMilliseconds,
		}
		if v.Value != nil {
			entry["typeUrl"] = v.Value.TypeUrl
			if m, err := anypb.UnmarshalNew(v.Value, proto.UnmarshalOptions{}); err == nil {
				entry["value"] = messageJSON(m)["json"]
			}
		}
		result[id] = entry
	}
	return result, nil
}

// consensus returns the agreed topology hash, or nil. The library never reached consensus in our tests.
func (n *node) consensus() any {
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	if hash, ok := n.cluster.MemberList.TopologyConsensus(ctx); ok {
		return strconv.FormatUint(hash, 10)
	}
	return nil
}
