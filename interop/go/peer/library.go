//go:build !old

package peer

import (
	"log/slog"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
)

// The parts of the library's API that changed at the end of 2023. See library_old.go.

var clusterRequest = (*cluster.Cluster).Request

var lookups = map[string]func() cluster.IdentityLookup{"disthash": disthash.New}

func newSystem(logger *slog.Logger) *actor.ActorSystem {
	return actor.NewActorSystem(actor.WithLoggerFactory(func(s *actor.ActorSystem) *slog.Logger { return logger.With("system", s.ID) }))
}

func newTopicActor(store topicStore, system *actor.ActorSystem) actor.Actor {
	return cluster.NewTopicActor(store, system.Logger())
}

func failedPrecondition(message string, metadata map[string]string) error {
	return cluster.NewGrainErrorResponse(cluster.ErrorReason_FAILED_PRECONDITION, message).WithMetadata(metadata)
}
