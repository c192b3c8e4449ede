namespace RecoverKV.Client.Diagnostics;

/// <summary>The start of a call. The default value stands for a call that nobody listens to.</summary>
internal readonly struct CallStart(ClientTelemetry? telemetry, string operation, long timestamp)
{
    /// <summary>Reports the call when its task completes, and returns the task for the caller.</summary>
    internal Task<T> Track<T>(Task<T> task) => telemetry is null ? task : telemetry.Track(operation, timestamp, task);
}
