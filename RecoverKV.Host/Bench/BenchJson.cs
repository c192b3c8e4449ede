using System.Text.Json.Serialization;
using RecoverKV.Host.Bench.Cluster;
using RecoverKV.Host.Bench.Loads;
using RecoverKV.Host.Bench.Reporting;

namespace RecoverKV.Host.Bench;

/// <summary>A benchmark's report, and the messages to and from its worker processes.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Report))]
[JsonSerializable(typeof(PutGetJob))]
[JsonSerializable(typeof(WorkerReady))]
[JsonSerializable(typeof(WorkerOrder))]
[JsonSerializable(typeof(PhaseResult))]
internal sealed partial class BenchJson : JsonSerializerContext;
