//go:build old

package peer

import (
	"context"
	"errors"
	"log/slog"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/partition"
	"github.com/asynkron/protoactor-go/log"
)

// The functions of library.go, for the library of April 2023.

var clusterRequest = (*cluster.Cluster).Call

var lookups = map[string]func() cluster.IdentityLookup{"disthash": disthash.New, "partition": partition.New}

// newSystem redirects the global log of the library, so that all Go peers log in one format.
func newSystem(logger *slog.Logger) *actor.ActorSystem {
	levels := map[log.Level]slog.Level{log.DebugLevel: slog.LevelDebug, log.WarnLevel: slog.LevelWarn, log.ErrorLevel: slog.LevelError}
	log.SetOptions(log.WithEventSubscriber(func(e log.Event) {
		logger.Log(context.Background(), levels[e.Level], e.Prefix+" "+e.Message, "fields", e.Fields)
	}))
	return actor.NewActorSystem()
}

func newTopicActor(store topicStore, _ *actor.ActorSystem) actor.Actor {
	return cluster.NewTopicActor(store)
}

// An error of this library has only a text.
func failedPrecondition(message string, _ map[string]string) error {
	return errors.New(message)
}
