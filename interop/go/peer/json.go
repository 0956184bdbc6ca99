package peer

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	// Imported so that tests can send these types: an unknown type ends a process of state P.
	_ "google.golang.org/protobuf/types/known/durationpb"
	_ "google.golang.org/protobuf/types/known/emptypb"
	_ "google.golang.org/protobuf/types/known/structpb"
	_ "google.golang.org/protobuf/types/known/timestamppb"
	_ "google.golang.org/protobuf/types/known/wrapperspb"
)

type object = map[string]any

var stdout sync.Mutex

// emit writes one complete line to stdout.
func emit(line object) {
	b, err := json.Marshal(line)
	if err != nil {
		b, _ = json.Marshal(object{"event": "error", "error": err.Error()})
	}
	stdout.Lock()
	defer stdout.Unlock()
	os.Stdout.Write(append(b, '\n'))
}

func pidJSON(p *actor.PID) any {
	if p == nil {
		return nil
	}
	o := object{"address": p.Address, "id": p.Id}
	if p.RequestId != 0 {
		o["requestId"] = p.RequestId
	}
	return o
}

// messageJSON converts any message to {type, json}.
func messageJSON(m any) object {
	if m == nil {
		return object{"type": "null", "json": nil}
	}
	pm, ok := m.(proto.Message)
	if !ok {
		return object{"type": fmt.Sprintf("%T", m), "json": fmt.Sprintf("%v", m)}
	}
	name := string(proto.MessageName(pm))
	b, err := protojson.Marshal(pm)
	if err != nil {
		return object{"type": name, "error": err.Error()}
	}
	return object{"type": name, "json": json.RawMessage(b)}
}

// makeMessage converts {type, json} to a message.
func makeMessage(name string, js json.RawMessage) (proto.Message, error) {
	t, err := protoregistry.GlobalTypes.FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return nil, fmt.Errorf("type %q: %w", name, err)
	}
	m := t.New().Interface()
	if len(js) > 0 {
		if err := protojson.Unmarshal(js, m); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func topologyJSON(t *cluster.ClusterTopology) object {
	members := []object{}
	for _, m := range t.Members {
		members = append(members, object{"id": m.Id, "host": m.Host, "port": m.Port, "kinds": m.Kinds})
	}
	return object{
		"hash":    strconv.FormatUint(t.TopologyHash, 10),
		"members": members,
		"joined":  memberIDs(t.Joined),
		"left":    memberIDs(t.Left),
		"blocked": append([]string{}, t.Blocked...),
	}
}

func memberIDs(ms []*cluster.Member) []string {
	ids := []string{}
	for _, m := range ms {
		ids = append(ids, m.Id)
	}
	return ids
}
