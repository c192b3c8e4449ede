using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fleet;

internal sealed record Identity(string Id);

internal sealed record Instance(string Machine, IReadOnlyList<string> Urls);

internal sealed record Report(string Leader, long FencingToken, int Instances, DateTimeOffset At);

internal sealed record Listing<T>(bool IsCurrent, IReadOnlyDictionary<string, T> Items);

internal sealed class SiteOptions
{
    public string Greeting { get; set; } = "";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Instance))]
[JsonSerializable(typeof(Report))]
internal sealed partial class FleetJson : JsonSerializerContext;
