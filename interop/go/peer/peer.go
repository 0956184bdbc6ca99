// Package peer is a scriptable Proto.Actor node. It reads commands as JSON lines from stdin, and writes replies and events to stdout.
// The same source is built against several revisions of the library, see ../README.md.
package peer

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/clusterproviders/consul"
	"github.com/asynkron/protoactor-go/remote"
	"github.com/hashicorp/consul/api"
	"google.golang.org/grpc"
)

// Revision contains the differences between the builds.
type Revision struct {
	State string // "old", "p", "p2" or "s"

	// AfterFailure runs after a failed cluster request. Optional.
	AfterFailure func(c *cluster.Cluster, identity, kind string)
}

type node struct {
	rev      Revision
	system   *actor.ActorSystem
	remote   *remote.Remote
	cluster  *cluster.Cluster // nil with --consul none
	client   bool
	probe    *actor.PID
	topology atomic.Pointer[cluster.ClusterTopology]
}

type options struct {
	host, advertise, cluster, consul, lookup, kinds string
	topicStore                                      string
	port                                            int
	log                                             slog.Level
	client                                          bool
	idle, ttl, refresh                              time.Duration
	heartbeatExpiration, requestTimeout             time.Duration
}

func parseOptions() *options {
	o := &options{}
	flag.StringVar(&o.host, "host", "127.0.0.1", "address to bind and, without --advertise, to tell other members")
	flag.IntVar(&o.port, "port", 0, "port, 0 = any")
	flag.StringVar(&o.advertise, "advertise", "", "`HOST:PORT` other members are told")
	flag.StringVar(&o.cluster, "cluster", "peers", "cluster name = Consul service name")
	flag.StringVar(&o.consul, "consul", "http://127.0.0.1:8500", "`URL`, or none for remote only")
	flag.StringVar(&o.lookup, "lookup", "disthash", "identity lookup; go-old also has partition")
	flag.StringVar(&o.kinds, "kinds", "", "comma-separated: Hello,Counter,Failing,Slow")
	flag.StringVar(&o.topicStore, "topic-store", "", "`FOLDER` in which topics keep their subscribers")
	flag.TextVar(&o.log, "log", slog.LevelWarn, "`LEVEL`: debug, info, warn, error")
	flag.BoolVar(&o.client, "client", false, "cluster client: not registered, no gossip")
	flag.DurationVar(&o.idle, "idle", time.Minute, "idle stop of grains")
	flag.DurationVar(&o.ttl, "ttl", 3*time.Second, "TTL of the Consul check")
	flag.DurationVar(&o.refresh, "refresh", time.Second, "how often the TTL is renewed")
	flag.DurationVar(&o.heartbeatExpiration, "heartbeat-expiration", 20*time.Second, "silence in gossip after which a member is blocked")
	flag.DurationVar(&o.requestTimeout, "request-timeout", 5*time.Second, "the library's default for cluster requests")
	flag.Parse()
	return o
}

// Main runs the peer until `stop`, `crash` or the end of stdin.
func Main(rev Revision) {
	o := parseOptions()
	if lookups[o.lookup] == nil {
		usage("no such lookup in this library: " + o.lookup)
	}
	n := &node{rev: rev, client: o.client}
	n.system = newSystem(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: o.log})))
	n.system.EventStream.Subscribe(func(e any) {
		if t, ok := e.(*cluster.ClusterTopology); ok {
			n.topology.Store(t)
			line := topologyJSON(t)
			line["event"] = "topology"
			emit(line)
		}
	})
	n.start(o)
	// A PID created before the remote has started has no usable address.
	n.spawnRootActors()
	emit(object{
		"event": "ready", "address": n.system.Address(), "memberId": n.system.ID,
		"language": "go", "state": rev.State, "version": rev.State + " " + libraryVersion(),
		"pid": os.Getpid(), "go": runtime.Version(), "grpc": grpc.Version,
	})
	n.serve(os.Stdin)
}

func (n *node) start(o *options) {
	remoteOptions := []remote.ConfigOption{remote.WithKinds(spawnableKinds()...)}
	if o.advertise != "" {
		remoteOptions = append(remoteOptions, remote.WithAdvertisedHost(o.advertise))
	}
	remoteConfig := remote.Configure(o.host, o.port, remoteOptions...)

	if o.consul == "none" {
		n.remote = remote.NewRemote(n.system, remoteConfig)
		n.remote.Start()
		return
	}
	provider, err := consul.NewWithConfig(consulConfig(o.consul), consul.WithTTL(o.ttl), consul.WithRefreshTTL(o.refresh))
	if err != nil {
		usage(err.Error())
	}
	kinds, err := grainKinds(o.kinds, o.idle)
	if err != nil {
		usage(err.Error())
	}
	if o.topicStore != "" {
		kinds = append(kinds, topicStore{o.topicStore}.kind(n.system))
	}
	n.cluster = cluster.New(n.system, cluster.Configure(o.cluster, provider, lookups[o.lookup](), remoteConfig,
		cluster.WithKinds(kinds...),
		cluster.WithHeartbeatExpiration(o.heartbeatExpiration),
		cluster.WithRequestTimeout(o.requestTimeout)))
	if o.client {
		n.cluster.StartClient()
	} else {
		n.cluster.StartMember()
	}
	n.remote = n.cluster.Remote
}

func (n *node) shutdown(graceful bool) {
	// A client is not a member, so it does not leave. The cluster shutdown of the library would dereference its missing gossip actor.
	if n.cluster != nil && !n.client {
		n.cluster.Shutdown(graceful)
	} else {
		n.remote.Shutdown(graceful)
	}
}

func consulConfig(url string) *api.Config {
	c := &api.Config{Address: strings.TrimRight(url, "/")}
	if scheme, address, ok := strings.Cut(c.Address, "://"); ok {
		c.Scheme, c.Address = scheme, address
	}
	return c
}

// libraryVersion returns the version of the linked library.
func libraryVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			if d.Path == "github.com/asynkron/protoactor-go" {
				return d.Version
			}
		}
	}
	return "unknown"
}

func usage(problem string) {
	fmt.Fprintln(os.Stderr, problem)
	os.Exit(2)
}
