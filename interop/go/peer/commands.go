package peer

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/proto"
)

// command is one line of stdin. Each op reads the fields that it needs.
type command struct {
	N          json.RawMessage   `json:"n"`
	Op         string            `json:"op"`
	Kind       string            `json:"kind"`
	Identity   string            `json:"identity"`
	Type       string            `json:"type"`
	JSON       json.RawMessage   `json:"json"`
	TimeoutMs  int               `json:"timeoutMs"`
	Raw        bool              `json:"raw"`
	Method     int32             `json:"method"`
	Address    string            `json:"address"`
	ID         string            `json:"id"`
	Name       string            `json:"name"`
	Pattern    string            `json:"pattern"`
	Match      string            `json:"match"`
	Topic      string            `json:"topic"`
	Init       bool              `json:"init"`
	Key        string            `json:"key"`
	Value      string            `json:"value"`
	From       string            `json:"from"`
	Poison     bool              `json:"poison"`
	Headers    map[string]string `json:"headers"`
	Count      int               `json:"count"`
	Window     int               `json:"window"`
	Size       int               `json:"size"`
	Identities int               `json:"identities"`
	Members    []struct {
		Host  string   `json:"host"`
		Port  int32    `json:"port"`
		ID    string   `json:"id"`
		Kinds []string `json:"kinds"`
	} `json:"members"`
}

func (c *command) pid() *actor.PID { return actor.NewPID(c.Address, c.ID) }

func (c *command) message() (proto.Message, error) { return makeMessage(c.Type, c.JSON) }

func (c *command) timeout() time.Duration {
	if c.TimeoutMs > 0 {
		return time.Duration(c.TimeoutMs) * time.Millisecond
	}
	return 5 * time.Second
}

type op = func(*node, *command) (any, error)

// Ops that work on any node.
var nodeOps = map[string]op{
	"ask":     (*node).ask,
	"tell":    (*node).tell,
	"watch":   (*node).watch,
	"unwatch": (*node).watch,
	"spawn":   (*node).spawn,
	"kill":    (*node).kill,
	"list":    (*node).list,
	"hash":    (*node).hash,
	"state":   (*node).state,
	"bench":   (*node).bench,
	"memory":  (*node).memory,
	"stop":    (*node).stop,
	"crash":   func(*node, *command) (any, error) { os.Exit(137); return nil, nil },
}

// Ops that need a cluster.
var clusterOps = map[string]op{
	"request":        (*node).request,
	"where":          (*node).where,
	"members":        (*node).members,
	"publish":        (*node).publish,
	"subscribe":      (*node).subscribe,
	"unsubscribe":    (*node).unsubscribe,
	"gossip-set":     (*node).gossipSet,
	"gossip-get":     (*node).gossipGet,
	"bench-requests": (*node).benchRequests,
}

// serve runs the commands concurrently. At the end of input the node leaves gracefully.
func (n *node) serve(input io.Reader) {
	var pending sync.WaitGroup
	lines := bufio.NewScanner(input)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		if len(lines.Bytes()) == 0 {
			continue
		}
		line := append([]byte{}, lines.Bytes()...)
		pending.Add(1)
		go func() {
			defer pending.Done()
			n.handle(line)
		}()
	}
	pending.Wait()
	n.shutdown(true)
	os.Exit(0)
}

func (n *node) handle(line []byte) {
	var c command
	if err := json.Unmarshal(line, &c); err != nil {
		emit(object{"n": nil, "ok": false, "error": err.Error()})
		return
	}
	if result, err := n.run(&c); err != nil {
		emit(object{"n": c.N, "ok": false, "error": err.Error()})
	} else {
		emit(object{"n": c.N, "ok": true, "result": result})
	}
	if c.Op == "stop" {
		os.Exit(0)
	}
}

func (n *node) run(c *command) (result any, err error) {
	// Report a panic of the library in this call as an error. A panic in its own goroutines still ends the process.
	defer func() {
		if p := recover(); p != nil {
			result, err = nil, fmt.Errorf("panic: %v", p)
		}
	}()
	if f, ok := nodeOps[c.Op]; ok {
		return f(n, c)
	}
	f, ok := clusterOps[c.Op]
	if !ok {
		return nil, fmt.Errorf("unknown op %q", c.Op)
	}
	if n.cluster == nil {
		return nil, errors.New("no cluster (--consul none)")
	}
	return f(n, c)
}
