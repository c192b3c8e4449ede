namespace RecoverKV.Client;

/// <summary>The names under which clients publish metrics and traces.</summary>
/// <remarks>The tags of a call are <c>db.system.name</c>, <c>db.namespace</c> (the key space), <c>db.operation.name</c>
/// (also the span's name), <c>server.address</c> and <c>server.port</c> (the first contact point), and
/// <c>error.type</c>. The tag <c>recoverkv.node</c> names the node of a lost connection. Watches, observers of
/// elections, barriers, fault injection, the management of key spaces and the pool, and the client's own calls are not
/// reported.</remarks>
public static class RecoverKvTelemetry
{
    /// <summary>The name of the meter, for OpenTelemetry's <c>AddMeter</c> and for <c>dotnet-counters</c>.</summary>
    public const string MeterName = "RecoverKV.Client";

    /// <summary>The name of the activity source, for OpenTelemetry's <c>AddSource</c>.</summary>
    public const string ActivitySourceName = "RecoverKV.Client";
}
