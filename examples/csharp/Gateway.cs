using System.Text.Json;
using System.Text.Json.Serialization;
using NATS.Client.Core;

namespace Protogate;

/// <summary>Calls virtual actors over NATS. One object can serve all threads of a program.</summary>
/// <param name="nats">The connection. It stays open until the caller disposes it.</param>
/// <param name="prefix">The value of <c>nats.prefix</c> in the configuration of the gateway.</param>
public sealed class Gateway(INatsClient nats, string prefix = "grain")
{
    static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        // In protobuf's JSON format, 64-bit numbers are strings.
        NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString,
    };

    /// <summary>Calls a method of an actor and returns the reply.</summary>
    /// <param name="kind">The kind of the actor, such as <c>Hello</c>.</param>
    /// <param name="identity">The identity of the actor: any text that is not empty.</param>
    /// <param name="method">The name of the method in the .proto file.</param>
    /// <param name="argument">The request message, as an object with the same properties.</param>
    /// <param name="timeout">The deadline of the call. Default: 5 seconds.</param>
    /// <param name="headers">The actor receives the headers whose names start with <c>X-</c>. If values are not ASCII, set
    /// <c>NatsOpts.HeaderEncoding</c> to UTF-8.</param>
    /// <param name="cancellationToken">Ends the wait for the reply. The actor may handle the call anyway.</param>
    /// <exception cref="GrainException">The gateway or the actor returned an error.</exception>
    /// <exception cref="NatsNoRespondersException">No gateway is running.</exception>
    /// <exception cref="NatsException">The NATS server is not available, or the gateway did not reply.</exception>
    public async Task<TReply> CallAsync<TReply>(
        string kind, string identity, string method, object argument,
        TimeSpan? timeout = null, NatsHeaders? headers = null, CancellationToken cancellationToken = default)
    {
        var limit = timeout ?? TimeSpan.FromSeconds(5);
        // A copy, because NATS.Net makes the headers read-only when it sends them.
        NatsHeaders sent = [.. headers ?? []];
        sent["Grain-Timeout"] = $"{limit.TotalMilliseconds:0}ms";

        var reply = await nats.RequestAsync<byte[], byte[]>(
            Subject(kind, identity, method), JsonSerializer.SerializeToUtf8Bytes(argument, Json), sent,
            // Longer than Grain-Timeout, to receive the gateway's TIMEOUT error.
            replyOpts: new NatsSubOpts { Timeout = limit + TimeSpan.FromSeconds(1) },
            cancellationToken: cancellationToken);

        if (reply.Headers?.ContainsKey("Grain-Error") == true)
        {
            var (code, message, retryable, outcome) = JsonSerializer.Deserialize<GrainError>(reply.Data, Json)!;
            throw new GrainException(code, message, retryable, outcome);
        }
        return JsonSerializer.Deserialize<TReply>(reply.Data, Json)!;
    }

    /// <summary>Sends a message without waiting for a reply. It is delivered at most once.</summary>
    public ValueTask TellAsync(
        string kind, string identity, string method, object argument, CancellationToken cancellationToken = default) =>
        nats.PublishAsync(
            Subject(kind, identity, method), JsonSerializer.SerializeToUtf8Bytes(argument, Json), cancellationToken: cancellationToken);

    string Subject(string kind, string identity, string method)
    {
        ArgumentException.ThrowIfNullOrEmpty(identity);
        return $"{prefix}.{Token(kind)}.{Token(identity)}.{method}";
    }

    /// <summary>Escapes a part of a subject: dots, whitespace and wildcards become %XX, as in a URL.</summary>
    static string Token(string text) => Uri.EscapeDataString(text).Replace(".", "%2E");

    sealed record GrainError(string Code, string Message, bool Retryable, string Outcome);
}

/// <summary>An error reply of the gateway.</summary>
public sealed class GrainException(string code, string message, bool retryable, string outcome) : Exception(message)
{
    /// <summary>A stable code, such as <c>TIMEOUT</c> or <c>NO_SUCH_KIND</c>.</summary>
    public string Code => code;

    /// <summary>Whether the same call can succeed later.</summary>
    public bool Retryable => retryable;

    /// <summary><c>not-applied</c>, or <c>unknown</c> if the actor may have processed the call.</summary>
    public string Outcome => outcome;
}
