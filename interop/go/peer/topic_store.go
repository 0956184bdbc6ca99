package peer

import (
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/encoding/protojson"
)

// topicStore keeps the subscribers of each topic in a file, so that they survive the process.
type topicStore struct{ dir string }

func (s topicStore) kind(system *actor.ActorSystem) *cluster.Kind {
	create := func() actor.Actor { return newTopicActor(s, system) }
	return cluster.NewKind(cluster.TopicActorKind, actor.PropsFromProducer(create))
}

func (s topicStore) file(topic string) string {
	return filepath.Join(s.dir, hex.EncodeToString([]byte(topic))+".json")
}

func (s topicStore) Get(_ context.Context, topic string) (*cluster.Subscribers, error) {
	var subscribers cluster.Subscribers
	text, err := os.ReadFile(s.file(topic))
	if errors.Is(err, fs.ErrNotExist) {
		return &subscribers, nil
	}
	if err != nil {
		return nil, err
	}
	return &subscribers, protojson.Unmarshal(text, &subscribers)
}

func (s topicStore) Set(_ context.Context, topic string, subscribers *cluster.Subscribers) error {
	text, err := protojson.Marshal(subscribers)
	if err != nil {
		return err
	}
	return os.WriteFile(s.file(topic), text, 0o644)
}

func (s topicStore) Clear(_ context.Context, topic string) error {
	return os.RemoveAll(s.file(topic))
}
