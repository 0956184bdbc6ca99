using Google.Protobuf.WellKnownTypes;
using Protogate.Demo;
using Proto;
using Proto.Cluster;

namespace Peer;

/// <summary>
/// The service Keeper of ../../go/zoo.proto. A generated grain replies with an empty envelope if the method has no result or returns null,
/// and it does not look at the argument of a method that takes google.protobuf.Empty.
/// </summary>
sealed class KeeperGrain : IActor
{
    public Task ReceiveAsync(IContext context)
    {
        if (context.Message is GrainRequestMessage request) context.Respond(Reply(request));
        return Task.CompletedTask;
    }

    static object Reply(GrainRequestMessage request) => (request.MethodIndex, request.RequestMessage) switch
    {
        (0, Add add) => new Total { Value = add.Delta },
        (1, _) => new Total { Value = 7 },
        (2, Add) or (3, _) or (4, Add) => new GrainResponseMessage(null),
        (5, Add) => new GrainErrorResponse { Err = "the zoo is closed" },
        (6, StringValue text) => new Int64Value { Value = text.Value.Length },
        _ => new GrainErrorResponse { Err = $"unexpected call: {request}" },
    };
}
