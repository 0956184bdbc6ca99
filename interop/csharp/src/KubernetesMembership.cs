using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Proto;
using Proto.Cluster;

namespace Peer;

/// <summary>
/// Finds the members of the cluster through Kubernetes. It makes the same calls as the library's own provider 1.2 to 1.8, the package
/// Proto.Cluster.Kubernetes (docs/protocol/kubernetes.md). It also has the same fault: a pod with incomplete labels stops the member list.
/// </summary>
sealed class KubernetesMembership : IClusterProvider
{
    const string Prefix = "cluster.proto.actor/";
    readonly string _account, _pod, _pods;
    readonly HttpClient _http;
    readonly ILogger _log = Log.CreateLogger<KubernetesMembership>();
    readonly CancellationTokenSource _stop = new();
    Cluster _cluster = null!;
    bool _isRegistered;

    /// <param name="api">URL of the API server.</param>
    /// <param name="account">Folder with `token`, `ca.crt` and `namespace`, as Kubernetes mounts it.</param>
    /// <param name="pod">Name of the pod that announces this member.</param>
    public KubernetesMembership(Uri api, string account, string pod)
    {
        (_account, _pod) = (account, pod);
        _pods = $"api/v1/namespaces/{File.ReadAllText(Path.Combine(account, "namespace")).Trim()}/pods";
        var trust = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
        trust.CustomTrustStore.ImportFromPemFile(Path.Combine(account, "ca.crt"));
        _http = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } }) { BaseAddress = api };
    }

    public async Task StartMemberAsync(Cluster cluster)
    {
        _cluster = cluster;
        var kinds = string.Join(';', cluster.GetClusterKinds());
        var labels = new Dictionary<string, string>
        {
            ["cluster"] = cluster.Config.ClusterName, ["port"] = cluster.System.GetAddress().Port.ToString(), ["member-id"] = cluster.System.Id
        };
        for (var pause = 100; ; pause = Math.Min(pause + 100, 5000))
        {
            try
            {
                var pod = await Send(HttpMethod.Get, $"{_pods}/{_pod}");
                var annotation = pod["metadata"]!["annotations"] == null
                    ? Operation("add", "annotations", null, new JsonObject { [Prefix + "kinds"] = kinds })
                    : Operation("add", "annotations", Prefix + "kinds", kinds);
                await Patch([annotation, .. labels.Select(l => Operation("add", "labels", Prefix + l.Key, l.Value))]);
                break;
            }
            catch (Exception x)
            {
                _log.LogError(x, "Failed to register in pod {Pod}", _pod);
                await Task.Delay(pause);
            }
        }
        _isRegistered = true;
        _ = Task.Run(Monitor);
    }

    public Task StartClientAsync(Cluster cluster)
    {
        _cluster = cluster;
        _ = Task.Run(Monitor);
        return Task.CompletedTask;
    }

    public async Task ShutdownAsync(bool graceful)
    {
        if (graceful && _isRegistered)
        {
            var metadata = (await Send(HttpMethod.Get, $"{_pods}/{_pod}"))["metadata"]!;
            await Patch((from field in new[] { "annotations", "labels" }
                         from name in (metadata[field]?.AsObject() ?? []).Select(p => p.Key)
                         where name.StartsWith(Prefix)
                         select Operation("remove", field, name, null)).ToArray());
        }
        _stop.Cancel();
    }

    /// List, watch for 30 s, pause for 1 s, list again.
    async Task Monitor()
    {
        var selector = $"labelSelector={Uri.EscapeDataString($"{Prefix}cluster={_cluster.Config.ClusterName}")}";
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                var list = await Send(HttpMethod.Get, $"{_pods}?{selector}&timeoutSeconds=2&watch=false");
                var pods = list["items"]!.AsArray().Select(pod => pod!).ToDictionary(Uid);
                Publish(pods.Values);
                using var request = Request(HttpMethod.Get, $"{_pods}?{selector}&timeoutSeconds=30&watch=true");
                using var answer = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, _stop.Token);
                answer.EnsureSuccessStatusCode();
                using var lines = new StreamReader(await answer.Content.ReadAsStreamAsync(_stop.Token));
                while (await lines.ReadLineAsync(_stop.Token) is { } line)
                {
                    var change = JsonNode.Parse(line)!;
                    var pod = change["object"]!;
                    switch ((string?)change["type"])
                    {
                        case "ADDED" or "MODIFIED": pods[Uid(pod)] = pod; break;
                        case "DELETED": pods.Remove(Uid(pod)); break;
                        case var type: throw new InvalidOperationException($"{type}: {pod["message"]}");
                    }
                    Publish(pods.Values);
                }
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested) { return; }
            catch (Exception x) { _log.LogError(x, "Failed to poll the Kubernetes API"); }
            await Task.Delay(1000);
        }
    }

    /// A pod is a member if it runs, has an IP address, and all its containers are ready; this member does not need to be ready.
    void Publish(IEnumerable<JsonNode> pods) => _cluster.MemberList.UpdateClusterTopology((
        from pod in pods
        let status = pod["status"]!
        where status["containerStatuses"] != null
        let member = AsMember(pod)
        where (string?)status["phase"] == "Running" && status["podIP"] != null
        where member.Id == _cluster.System.Id || status["containerStatuses"]!.AsArray().All(c => (bool)c!["ready"]!)
        select member).ToArray());

    static Member AsMember(JsonNode pod)
    {
        var (labels, annotations) = (pod["metadata"]!["labels"]!, pod["metadata"]!["annotations"]!.AsObject());
        var member = new Member
        {
            Id = (string)labels[Prefix + "member-id"]!,
            Host = (string?)pod["status"]!["podIP"] ?? "",
            Port = int.Parse((string)labels[Prefix + "port"]!),
        };
        member.Kinds.AddRange(((string?)annotations[Prefix + "kinds"] ?? "").Split(';', StringSplitOptions.RemoveEmptyEntries));
        return member;
    }

    static string Uid(JsonNode pod) => (string)pod["metadata"]!["uid"]!;

    static JsonNode Operation(string op, string field, string? name, JsonNode? value)
    {
        var operation = new JsonObject { ["op"] = op, ["path"] = $"/metadata/{field}" + (name == null ? "" : "/" + name.Replace("/", "~1")) };
        if (value != null) operation["value"] = value;
        return operation;
    }

    Task Patch(JsonNode[] operations) => Send(HttpMethod.Patch, $"{_pods}/{_pod}",
        new StringContent(new JsonArray(operations).ToJsonString(), Encoding.UTF8, "application/json-patch+json"));

    HttpRequestMessage Request(HttpMethod method, string path)
    {
        var token = File.ReadAllText(Path.Combine(_account, "token")).Trim(); // read each time, because Kubernetes renews it
        return new HttpRequestMessage(method, path) { Headers = { Authorization = new AuthenticationHeaderValue("Bearer", token) } };
    }

    async Task<JsonNode> Send(HttpMethod method, string path, HttpContent? body = null)
    {
        using var request = Request(method, path);
        request.Content = body;
        using var answer = await _http.SendAsync(request, _stop.Token);
        var text = await answer.Content.ReadAsStringAsync();
        if (!answer.IsSuccessStatusCode) throw new InvalidOperationException($"{(int)answer.StatusCode} to {method} {path}: {text}");
        return JsonNode.Parse(text)!;
    }
}
