package peer

import (
	"errors"
	"reflect"
	"time"

	"github.com/asynkron/protoactor-go/cluster"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// request calls a virtual actor. It uses the generated client if there is one for the kind, the method and the argument.
// Other calls are what only a program without generated code can send, such as a wrong argument.
func (n *node) request(c *command) (any, error) {
	m, err := c.message()
	if err != nil {
		return nil, err
	}
	options := []cluster.GrainCallOption{n.timeout(c), n.withKey(c.Key)}
	method := n.generatedMethod(c, m)
	start := time.Now()
	var reply any
	switch {
	case c.Raw:
		reply, err = clusterRequest(n.cluster, c.Identity, c.Kind, m, options...)
	case method.IsValid():
		reply, err = callGenerated(method, m, options)
	default:
		var data []byte
		if data, err = proto.Marshal(m); err != nil {
			return nil, err
		}
		reply, err = clusterRequest(n.cluster, c.Identity, c.Kind, &cluster.GrainRequest{MethodIndex: c.Method, MessageData: data}, options...)
	}
	n.failed(err, c.Identity, c.Kind)
	return answer(reply, err, start)
}

// generatedMethod returns the method of the generated client for this call, or the zero value.
func (n *node) generatedMethod(c *command, argument proto.Message) reflect.Value {
	g, ok := grains[c.Kind]
	if !ok || c.Identity == "" {
		return reflect.Value{}
	}
	methods := g.file.Services().ByName(protoreflect.Name(c.Kind)).Methods()
	if c.Method < 0 || int(c.Method) >= methods.Len() {
		return reflect.Value{}
	}
	method := methods.Get(int(c.Method))
	if method.Input().FullName() != proto.MessageName(argument) {
		return reflect.Value{}
	}
	return reflect.ValueOf(g.client(n.cluster, c.Identity)).MethodByName(string(method.Name()))
}

// callGenerated returns what the method of a client returns. A GrainErrorResponse is a reply, as in the contract of the peers.
func callGenerated(method reflect.Value, argument proto.Message, options []cluster.GrainCallOption) (any, error) {
	results := method.CallSlice([]reflect.Value{reflect.ValueOf(argument), reflect.ValueOf(options)})
	err, _ := results[1].Interface().(error)
	if reply := proto.Message(nil); errors.As(err, &reply) {
		return reply, nil
	}
	if results[0].IsNil() {
		return nil, err
	}
	return results[0].Interface(), err
}
