// Calls virtual actors over NATS: a request, a publish and an error.
//
//	NATS_URL=nats://127.0.0.1:4222 go run .
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
)

// GrainError is an error reply.
type GrainError struct {
	Code      string `json:"code"` // stable: TIMEOUT, NO_SUCH_KIND, …
	Message   string `json:"message"`
	Retryable bool   `json:"retryable"`
	Outcome   string `json:"outcome"` // "unknown": the actor may have processed the call
}

func (e *GrainError) Error() string { return e.Message }

// Gateway calls virtual actors. The prefix is the first part of their subjects.
type Gateway struct {
	conn   *nats.Conn
	prefix string
}

// Call sends argument as JSON and decodes the reply of the actor into result. The deadline of ctx is the deadline of the call.
// It returns a *GrainError, or nats.ErrNoResponders if no gateway is running.
func (g *Gateway) Call(ctx context.Context, kind, identity, method string, argument, result any, headers ...string) error {
	msg, err := g.message(kind, identity, method, argument)
	if err != nil {
		return err
	}
	for i := 0; i+1 < len(headers); i += 2 {
		msg.Header.Set(headers[i], headers[i+1])
	}
	if deadline, ok := ctx.Deadline(); ok {
		// A little shorter, to receive the gateway's TIMEOUT error before ctx ends.
		msg.Header.Set("Grain-Timeout", fmt.Sprintf("%dms", max(1, time.Until(deadline).Milliseconds()-200)))
	}
	reply, err := g.conn.RequestMsgWithContext(ctx, msg)
	if err != nil {
		return err
	}
	if reply.Header.Get("Grain-Error") == "" {
		return json.Unmarshal(reply.Data, result)
	}
	failure := new(GrainError)
	if err := json.Unmarshal(reply.Data, failure); err != nil {
		return err
	}
	return failure
}

// Tell sends a message without waiting for a reply. It is delivered at most once.
func (g *Gateway) Tell(kind, identity, method string, argument any) error {
	msg, err := g.message(kind, identity, method, argument)
	if err != nil {
		return err
	}
	return g.conn.PublishMsg(msg)
}

func (g *Gateway) message(kind, identity, method string, argument any) (*nats.Msg, error) {
	data, err := json.Marshal(argument)
	if err != nil {
		return nil, err
	}
	msg := nats.NewMsg(strings.Join([]string{g.prefix, token(kind), token(identity), method}, "."))
	msg.Data = data
	return msg, nil
}

// token escapes a part of a subject: dots, whitespace and wildcards become %XX, as in a URL.
func token(text string) string {
	return strings.ReplaceAll(url.PathEscape(text), ".", "%2E")
}

func run() error {
	address := os.Getenv("NATS_URL")
	if address == "" {
		address = nats.DefaultURL
	}
	conn, err := nats.Connect(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	gateway := &Gateway{conn, "grain"}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()

	var hello struct{ Message string }
	if err := gateway.Call(ctx, "Hello", "Roger", "SayHello", map[string]string{"name": "Go"}, &hello, "X-Tenant", "north"); err != nil {
		return err
	}
	fmt.Println(hello.Message)

	// In protobuf's JSON format, 64-bit numbers are strings: `json:",string"`.
	type delta struct {
		Delta int64 `json:"delta,string"`
	}
	if err := gateway.Tell("Counter", "go.visits", "Increment", delta{2}); err != nil {
		return err
	}
	var visits struct {
		Value int64 `json:"value,string"`
	}
	if err := gateway.Call(ctx, "Counter", "go.visits", "Increment", delta{1}, &visits); err != nil {
		return err
	}
	fmt.Println("visits:", visits.Value)

	err = gateway.Call(ctx, "Nobody", "x", "SayHello", struct{}{}, nil)
	failure := new(GrainError)
	if !errors.As(err, &failure) {
		return err
	}
	again := "do not retry:"
	if failure.Retryable && failure.Outcome == "not-applied" {
		again = "try again later:"
	}
	fmt.Println(failure.Code, again, failure)
	return nil
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
