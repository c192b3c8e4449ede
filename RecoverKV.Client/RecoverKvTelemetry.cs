namespace RecoverKV.Client;

/// <summary>The names under which clients publish metrics and traces.</summary>
public static class RecoverKvTelemetry
{
    /// <summary>The name of the meter, for OpenTelemetry's <c>AddMeter</c> and for <c>dotnet-counters</c>.</summary>
    public const string MeterName = "RecoverKV.Client";

    /// <summary>The name of the activity source, for OpenTelemetry's <c>AddSource</c>.</summary>
    public const string ActivitySourceName = "RecoverKV.Client";
}
