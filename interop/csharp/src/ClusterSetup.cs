using Proto.Cluster;
using Proto.Cluster.Cache;
using Proto.Cluster.Identity;
using Proto.Cluster.Partition;
using Proto.Cluster.PartitionActivator;
using Proto.Cluster.SingleNode;

namespace Peer;

/// <summary>The settings of the cluster, from the flags. Without a flag, the default of the library applies.</summary>
static class ClusterSetup
{
    public static ClusterConfig Config(Flags flags)
    {
        var config = ClusterConfig.Setup(Name(flags), Membership(flags), Lookup(flags));
        foreach (var kind in flags.Text("kinds", "").Split(',', StringSplitOptions.RemoveEmptyEntries))
            config = config.WithClusterKind(Kind(kind, flags));

        flags.Milliseconds("heartbeat-expiration", time => config = config.WithHeartbeatExpiration(time));
        flags.Milliseconds("gossip-interval", time => config = config.WithGossipInterval(time));
        flags.Milliseconds("gossip-timeout", time => config = config.WithGossipRequestTimeout(time));
        flags.Milliseconds("actor-request-timeout", time => config = config.WithActorRequestTimeout(time));
        if (flags.Has("gossip-fanout")) config = config.WithGossipFanOut(flags.Number("gossip-fanout"));
        if (flags.Has("gossip-debug")) config = config.WithGossipDebugLogging(true);
        return config;
    }

    static string Name(Flags flags) => flags.Text("cluster", "test");

    static Uri Consul(Flags flags) => new(flags.Text("consul", "http://127.0.0.1:8500"));

    static IClusterProvider Membership(Flags flags)
    {
        if (flags.Text("kubernetes") is { } api)
        {
            var account = flags.Text("service-account", "/var/run/secrets/kubernetes.io/serviceaccount");
            return new KubernetesMembership(new Uri(api), account, flags.Text("pod", Environment.MachineName));
        }
        var membership = new ConsulMembership(Consul(flags), flags.Text("consul-token"));
        flags.Milliseconds("consul-ttl", time => membership.Ttl = time);
        flags.Milliseconds("consul-refresh", time => membership.Refresh = time);
        flags.Milliseconds("consul-deregister-critical", time => membership.DeregisterCritical = time);
        flags.Milliseconds("consul-wait", time => membership.Wait = time);
        return membership;
    }

    static IIdentityLookup Lookup(Flags flags) => flags.Text("lookup", "identity") switch
    {
        "activator" => new PartitionActivatorLookup(),
        "identity" => new PartitionIdentityLookup(Partitions(flags)),
        "storage" => new IdentityStorageLookup(new ConsulIdentityStorage(Consul(flags), flags.Text("consul-token"), Name(flags))),
        "single" => new SingleNodeLookup(),
        _ => throw new ArgumentException("--lookup activator|identity|storage|single"),
    };

    static PartitionConfig Partitions(Flags flags)
    {
        var config = new PartitionConfig();
        if (flags.Text("mode") == "push") config = config with { Mode = PartitionIdentityLookup.Mode.Push };
        if (flags.Text("send") == "delta") config = config with { Send = PartitionIdentityLookup.Send.Delta };
        if (flags.Has("chunk")) config = config with { HandoverChunkSize = flags.Number("chunk") };
        return config;
    }

    static ClusterKind Kind(string name, Flags flags)
    {
        if (!Grains.Kinds.TryGetValue(name, out var props)) throw new ArgumentException("no such kind " + name);
        if (flags.Has("dedup")) props = props.WithClusterRequestDeduplication();
        var kind = new ClusterKind(name, props);
        if (flags.Has("cache-invalidation")) kind = kind.WithPidCacheInvalidation();
        if (flags.Has("spawn-guard")) kind = kind.WithSpawnPredicate((identity, _) => new(!identity.StartsWith("forbidden")));
        return flags.Text("strategy") switch
        {
            "affinity" => kind.WithLocalAffinityRelocationStrategy(),
            "gossip" => kind.WithMemberStrategy(cluster => new GossipMemberStrategy(cluster, name)),
            _ => kind,
        };
    }
}
