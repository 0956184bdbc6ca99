using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Proto;
using Proto.Cluster;
using Proto.Cluster.Identity;

namespace Peer;

/// <summary>
/// Stores activations and locks for <c>--lookup storage</c> in the key-value store of Consul. It replaces the library's stores for Redis and
/// MongoDB, and has their rules: a lock lasts 5 s, and only the holder of the lock stores an activation.
/// </summary>
sealed class ConsulIdentityStorage : IIdentityStorage
{
    static readonly TimeSpan LockTime = TimeSpan.FromSeconds(5);
    readonly HttpClient _http;
    readonly string _prefix;

    public ConsulIdentityStorage(Uri consul, string? token, string cluster)
    {
        _http = new HttpClient { BaseAddress = consul };
        if (token != null) _http.DefaultRequestHeaders.Add("X-Consul-Token", token);
        _prefix = $"v1/kv/identities/{Uri.EscapeDataString(cluster)}/";
    }

    /// <summary>A lock { lock, until } or an activation { id, address, member }. A later write compares with <c>Index</c>.</summary>
    record Entry(string Key, long Index, JsonNode Value)
    {
        public string? Lock => (string?)Value["lock"];
        public bool Expired => Lock != null && (long)Value["until"]! < Now;
        public StoredActivation? Activation =>
            Lock != null ? null : new((string)Value["member"]!, PID.FromAddress((string)Value["address"]!, (string)Value["id"]!));
    }

    public async Task<StoredActivation?> TryGetExistingActivation(ClusterIdentity identity, CancellationToken ct) => (await Get(identity, ct))?.Activation;

    public async Task<SpawnLock?> TryAcquireLock(ClusterIdentity identity, CancellationToken ct)
    {
        var entry = await Get(identity, ct);
        if (entry is { Expired: false }) return null;
        var id = Guid.NewGuid().ToString("N");
        var taken = await Put(Key(identity), entry?.Index ?? 0, new JsonObject { ["lock"] = id, ["until"] = Now + (long)LockTime.TotalMilliseconds }, ct);
        return taken ? new SpawnLock(id, identity) : null;
    }

    public async Task<StoredActivation?> WaitForActivation(ClusterIdentity identity, CancellationToken ct)
    {
        for (var pause = 20; !ct.IsCancellationRequested; pause += 20)
        {
            var entry = await Get(identity, ct);
            if (entry is null or { Expired: true }) return null;
            if (entry.Activation is { } activation) return activation;
            await Task.Delay(pause, ct);
        }
        return null;
    }

    public async Task StoreActivation(string memberId, SpawnLock spawnLock, PID pid, CancellationToken ct)
    {
        var entry = await Get(spawnLock.ClusterIdentity, ct);
        var stored = entry != null && entry.Lock == spawnLock.LockId &&
            await Put(entry.Key, entry.Index, new JsonObject { ["id"] = pid.Id, ["address"] = pid.Address, ["member"] = memberId }, ct);
        if (!stored) throw new LockNotFoundException($"{spawnLock.ClusterIdentity} is not locked by {spawnLock.LockId}");
    }

    public async Task RemoveLock(SpawnLock spawnLock, CancellationToken ct)
    {
        if (await Get(spawnLock.ClusterIdentity, ct) is { } entry && entry.Lock == spawnLock.LockId) await Delete(entry, ct);
    }

    public async Task RemoveActivation(ClusterIdentity identity, PID pid, CancellationToken ct)
    {
        if (await Get(identity, ct) is { Activation: { } activation } entry && activation.Pid.Equals(pid)) await Delete(entry, ct);
    }

    public async Task RemoveMember(string memberId, CancellationToken ct)
    {
        foreach (var entry in await Read($"{_prefix}?recurse", ct))
            if (entry.Activation?.MemberId == memberId) await Delete(entry, ct);
    }

    public Task Init() => Task.CompletedTask;

    public void Dispose() => _http.Dispose();

    static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    string Key(ClusterIdentity identity) => _prefix + Uri.EscapeDataString(identity.ToString());

    async Task<Entry?> Get(ClusterIdentity identity, CancellationToken ct) => (await Read(Key(identity), ct)).SingleOrDefault();

    async Task<Entry[]> Read(string path, CancellationToken ct)
    {
        using var response = await _http.GetAsync(path, ct);
        if (response.StatusCode == HttpStatusCode.NotFound) return [];
        response.EnsureSuccessStatusCode();
        return JsonNode.Parse(await response.Content.ReadAsStringAsync(ct))!.AsArray()
            .Select(entry => new Entry(
                "v1/kv/" + string.Join('/', ((string)entry!["Key"]!).Split('/').Select(Uri.EscapeDataString)),
                (long)entry["ModifyIndex"]!,
                JsonNode.Parse(Convert.FromBase64String((string)entry["Value"]!))!))
            .ToArray();
    }

    /// <summary>Writes only if the key is unchanged since <c>index</c>. Returns whether it has written.</summary>
    async Task<bool> Put(string key, long index, JsonNode value, CancellationToken ct)
    {
        using var content = new StringContent(value.ToJsonString(), Encoding.UTF8, "application/json");
        using var response = await _http.PutAsync($"{key}?cas={index}", content, ct);
        response.EnsureSuccessStatusCode();
        return bool.Parse(await response.Content.ReadAsStringAsync(ct));
    }

    async Task Delete(Entry entry, CancellationToken ct)
    {
        using var response = await _http.DeleteAsync($"{entry.Key}?cas={entry.Index}", ct);
        response.EnsureSuccessStatusCode();
    }
}
