// Calls virtual actors over NATS: a request, a publish and an error.
using System.Text;
using NATS.Client.Core;
using NATS.Net;
using Protogate;

await using var nats = new NatsClient(new NatsOpts
{
    Url = Environment.GetEnvironmentVariable("NATS_URL") ?? "nats://127.0.0.1:4222",
    HeaderEncoding = Encoding.UTF8, // By default, NATS.Net replaces characters such as ü by ?.
});
var gateway = new Gateway(nats);

var hello = await gateway.CallAsync<HelloResponse>(
    "Hello", "Roger", "SayHello", new HelloRequest("C#"), headers: new() { ["X-Tenant"] = "north" });
Console.WriteLine(hello.Message);

await gateway.TellAsync("Counter", "csharp.visits", "Increment", new Add(2));
var visits = await gateway.CallAsync<Total>("Counter", "csharp.visits", "Increment", new Add(1));
Console.WriteLine($"visits: {visits.Value}");

try
{
    await gateway.CallAsync<HelloResponse>("Nobody", "x", "SayHello", new HelloRequest("C#"), TimeSpan.FromSeconds(2));
}
catch (GrainException error)
{
    Console.WriteLine($"{error.Code} {(error.Retryable && error.Outcome == "not-applied" ? "try again later:" : "do not retry:")} {error.Message}");
}

record HelloRequest(string Name);
record HelloResponse(string Message = ""); // replies omit fields with default values
record Add(long Delta);
record Total(long Value);
