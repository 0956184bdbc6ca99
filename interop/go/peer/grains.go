package peer

import (
	"fmt"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/reflect/protoreflect"

	"protogate/hello"
)

// grain is the generated code of one kind.
type grain struct {
	file   protoreflect.FileDescriptor
	kind   func(idle time.Duration) *cluster.Kind
	client func(c *cluster.Cluster, identity string) any
}

// generated combines the generated functions of a kind with our implementation of its methods.
func generated[Methods, Client any](
	file protoreflect.FileDescriptor,
	newKind func(func() Methods, time.Duration, ...actor.PropsOption) *cluster.Kind,
	getClient func(*cluster.Cluster, string) Client,
	create func() Methods,
) grain {
	return grain{
		file:   file,
		kind:   func(idle time.Duration) *cluster.Kind { return newKind(create, idle) },
		client: func(c *cluster.Cluster, identity string) any { return getClient(c, identity) },
	}
}

var grains = map[string]grain{
	"Hello":   generated(hello.File_hello_proto, hello.NewHelloKind, hello.GetHelloGrainClient, func() hello.Hello { return &helloGrain{} }),
	"Counter": generated(hello.File_hello_proto, hello.NewCounterKind, hello.GetCounterGrainClient, func() hello.Counter { return &counterGrain{} }),
	"Failing": generated(hello.File_hello_proto, hello.NewFailingKind, hello.GetFailingGrainClient, func() hello.Failing { return &failingGrain{} }),
	"Slow":    generated(hello.File_hello_proto, hello.NewSlowKind, hello.GetSlowGrainClient, func() hello.Slow { return &slowGrain{} }),
}

// grainKinds returns the generated kinds that the --kinds flag names.
func grainKinds(names string, idle time.Duration) (kinds []*cluster.Kind, err error) {
	for _, name := range strings.FieldsFunc(names, func(r rune) bool { return r == ',' }) {
		g, ok := grains[name]
		if !ok {
			return nil, fmt.Errorf("unknown kind %q", name)
		}
		kinds = append(kinds, g.kind(idle))
	}
	return kinds, nil
}

// The generated code decodes the GrainRequest and calls these methods.
// A message without a GrainRequest arrives in ReceiveDefault, which selects the method by type.

type base struct{}

func (base) Init(cluster.GrainContext)      {}
func (base) Terminate(cluster.GrainContext) {}

type helloGrain struct{ base }

func (*helloGrain) SayHello(r *hello.HelloRequest, _ cluster.GrainContext) (*hello.HelloResponse, error) {
	return &hello.HelloResponse{Message: "Hello " + r.Name + " from go"}, nil
}

func (g *helloGrain) ReceiveDefault(ctx cluster.GrainContext) {
	if m, ok := ctx.Message().(*hello.HelloRequest); ok {
		r, _ := g.SayHello(m, ctx)
		respond(ctx, r)
	} else {
		report(ctx)
	}
}

type counterGrain struct {
	base
	total int64
}

func (g *counterGrain) Increment(r *hello.Add, _ cluster.GrainContext) (*hello.Total, error) {
	g.total += r.Delta
	return &hello.Total{Value: g.total}, nil
}

func (g *counterGrain) Current(*hello.Empty, cluster.GrainContext) (*hello.Total, error) {
	return &hello.Total{Value: g.total}, nil
}

func (g *counterGrain) Reset(*hello.Empty, cluster.GrainContext) (*hello.Empty, error) {
	g.total = 0
	return &hello.Empty{}, nil
}

func (g *counterGrain) ReceiveDefault(ctx cluster.GrainContext) {
	switch m := ctx.Message().(type) {
	case *hello.Add:
		r, _ := g.Increment(m, ctx)
		respond(ctx, r)
	case *hello.Empty:
		r, _ := g.Current(m, ctx)
		respond(ctx, r)
	default:
		report(ctx)
	}
}

type failingGrain struct{ base }

func (*failingGrain) Fail(*hello.HelloRequest, cluster.GrainContext) (*hello.HelloResponse, error) {
	return nil, failedPrecondition("failing on purpose", map[string]string{"kind": "Failing"})
}

func (*failingGrain) Crash(*hello.HelloRequest, cluster.GrainContext) (*hello.HelloResponse, error) {
	panic("crashing on purpose")
}

func (*failingGrain) ReceiveDefault(ctx cluster.GrainContext) {
	if _, ok := ctx.Message().(*hello.HelloRequest); ok {
		panic("crashing on purpose")
	}
	report(ctx)
}

type slowGrain struct{ base }

func (*slowGrain) Sleep(r *hello.SleepRequest, _ cluster.GrainContext) (*hello.Empty, error) {
	time.Sleep(time.Duration(r.Millis) * time.Millisecond)
	return &hello.Empty{}, nil
}

func (g *slowGrain) ReceiveDefault(ctx cluster.GrainContext) {
	if m, ok := ctx.Message().(*hello.SleepRequest); ok {
		r, _ := g.Sleep(m, ctx)
		respond(ctx, r)
	} else {
		report(ctx)
	}
}

func respond(ctx cluster.GrainContext, r any) {
	if ctx.Sender() != nil {
		ctx.Respond(r)
	}
}

// report prints messages that are not part of the contract of a grain, such as pub-sub deliveries.
func report(ctx cluster.GrainContext) {
	if isLifecycle(ctx.Message()) {
		return
	}
	line := messageJSON(ctx.Message())
	line["event"] = "message"
	line["to"] = pidJSON(ctx.Self())
	line["kind"] = ctx.Kind()
	line["identity"] = ctx.Identity()
	line["sender"] = pidJSON(ctx.Sender())
	emit(line)
}
