using Proto;
using Proto.Remote;

namespace Peer;

/// <summary>The settings for connections, from the flags.</summary>
static class RemoteSetup
{
    public static RemoteConfig Config(Flags flags)
    {
        var config = RemoteConfig.BindTo(flags.Text("host", "127.0.0.1"), flags.Number("port"))
            .WithProtoMessages(Protogate.Demo.HelloReflection.Descriptor, Google.Protobuf.WellKnownTypes.WrappersReflection.Descriptor)
            .WithRemoteKind("echo", Props.FromProducer(() => new EchoActor()))
            .WithRemoteKind("blackhole", Props.FromProducer(() => new BlackholeActor()));
        foreach (var (kind, props) in Grains.Kinds) config = config.WithRemoteKind(kind, props);

        if (flags.Has("remote-diagnostics")) config = config.WithRemoteDiagnostics(true);
        if (flags.Text("advertise") is { } address)
        {
            var colon = address.LastIndexOf(':');
            config = config.WithAdvertisedHost(address[..colon]).WithAdvertisedPort(int.Parse(address[(colon + 1)..]));
        }
        if (flags.Text("tls-cert") is { } certificate) config = Tls.Use(config, certificate, flags.Text("tls-key", certificate));
        return config;
    }
}
