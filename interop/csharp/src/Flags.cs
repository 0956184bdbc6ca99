using System.Diagnostics.CodeAnalysis;

namespace Peer;

/// <summary>The flags of the command line: <c>--name value</c>, <c>--name=value</c> or <c>--name</c>.</summary>
sealed class Flags
{
    static readonly HashSet<string> Known =
    [
        "host", "port", "advertise", "cluster", "consul", "lookup", "kinds", "log", "client", "client-remote",
        "tls-cert", "tls-key", "remote-diagnostics", "blocked-duration", "actor-request-timeout",
        "heartbeat-expiration", "gossip-interval", "gossip-timeout", "gossip-fanout", "gossip-debug",
        "mode", "send", "chunk", "strategy", "dedup", "cache-invalidation", "spawn-guard",
        "consul-token", "consul-ttl", "consul-refresh", "consul-deregister-critical", "consul-wait",
        "kubernetes", "service-account", "pod",
        "gossip-events", "deadletters",
    ];

    readonly Dictionary<string, string> _values = new();

    public Flags(string[] args)
    {
        for (var i = 0; i < args.Length; i++)
        {
            if (!args[i].StartsWith("--")) throw new ArgumentException("unexpected argument " + args[i]);
            var parts = args[i][2..].Split('=', 2);
            if (!Known.Contains(parts[0])) throw new ArgumentException("unknown flag --" + parts[0]);
            if (parts.Length == 2) _values[parts[0]] = parts[1];
            else if (i + 1 < args.Length && !args[i + 1].StartsWith("--")) _values[parts[0]] = args[++i];
            else _values[parts[0]] = "";
        }
    }

    public bool Has(string name) => _values.ContainsKey(name);

    [return: NotNullIfNotNull(nameof(otherwise))]
    public string? Text(string name, string? otherwise = null) => _values.GetValueOrDefault(name) ?? otherwise;

    public int Number(string name, int otherwise = 0) => Has(name) ? int.Parse(_values[name]) : otherwise;

    /// <summary>Calls <paramref name="apply"/> with the value, if the flag is set.</summary>
    public void Milliseconds(string name, Action<TimeSpan> apply)
    {
        if (Has(name)) apply(TimeSpan.FromMilliseconds(double.Parse(_values[name])));
    }
}
