using System.Text.Json.Serialization;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>The types of <see cref="NodeJson"/>. Generated code sets an <c>init</c> property to null if its field is
/// missing, whatever its initializer says, so an optional array replaces null in its accessor.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    RespectNullableAnnotations = true,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(NodeCall))]
[JsonSerializable(typeof(NodeResponse))]
[JsonSerializable(typeof(CatalogueDelta))]
[JsonSerializable(typeof(CatalogueRecord))]
[JsonSerializable(typeof(RelayedBackup.Pull))]
[JsonSerializable(typeof(RelayedBackup.Header))]
internal sealed partial class NodeJsonContext : JsonSerializerContext;
