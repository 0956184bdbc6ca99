// The virtual actor Counter of proto/demo/hello.proto, without Proto.Actor. The gateway stores its state (docs/programs.md).
package main

import (
	"cmp"
	"encoding/json"
	"log"
	"os"

	"github.com/nats-io/nats.go"
)

// In JSON, 64-bit numbers are strings.
type request struct {
	State   int64 `json:"state"`
	Message struct {
		Delta int64 `json:"delta,string"`
	} `json:"message"`
}

type total struct {
	Value int64 `json:"value,string"`
}

func handle(msg *nats.Msg) *nats.Msg {
	var r request
	if err := json.Unmarshal(msg.Data, &r); err != nil {
		return failure("INVALID_ARGUMENT", err.Error())
	}
	value := r.State + r.Message.Delta
	if value < 0 {
		return failure("NEGATIVE", "a counter cannot be negative")
	}
	var reply map[string]any
	switch msg.Header.Get("Grain-Method") {
	case "Increment":
		reply = map[string]any{"state": value, "message": total{value}}
	case "Current":
		reply = map[string]any{"message": total{value}}
	case "Reset":
		reply = map[string]any{"state": nil}
	}
	data, _ := json.Marshal(reply)
	return &nats.Msg{Data: data}
}

func failure(reason, text string) *nats.Msg {
	return &nats.Msg{Header: nats.Header{"Grain-Error": {reason}}, Data: []byte(text)}
}

func main() {
	conn, err := nats.Connect(cmp.Or(os.Getenv("NATS_URL"), nats.DefaultURL), nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	_, err = conn.QueueSubscribe("actor.Counter.>", "counter", func(msg *nats.Msg) {
		if err := msg.RespondMsg(handle(msg)); err != nil {
			log.Print(err)
		}
	})
	if err != nil {
		log.Fatal(err)
	}
	select {}
}
