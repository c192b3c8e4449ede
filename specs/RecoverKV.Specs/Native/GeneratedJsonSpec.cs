using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Spaces.Links;

namespace RecoverKV.Specs.Native;

/// <summary>Where generated JSON code differs from reflection unless its types take care.</summary>
public sealed class GeneratedJsonSpec
{
    [Fact]
    public void The_console_writes_every_enum_as_a_name()
    {
        var enums = TypesOf(ConsoleJson.Types).Where(info => info.Type.IsEnum).ToList();

        Assert.NotEmpty(enums);
        Assert.All(enums, info => Assert.Matches(
            "^\"[a-z]", JsonSerializer.Serialize(Enum.GetValues(info.Type).GetValue(0), info)));
    }

    [Fact]
    public void A_field_that_an_older_node_leaves_out_keeps_its_default()
    {
        var objects = TypesOf(NodeJsonContext.Default)
            .Where(info => info is { Kind: JsonTypeInfoKind.Object, Type.IsAbstract: false }).ToList();

        Assert.NotEmpty(objects);
        Assert.All(objects, info => Assert.Equal(
            JsonSerializer.Serialize(JsonSerializer.Deserialize("{}", info.Type)),
            JsonSerializer.Serialize(JsonSerializer.Deserialize("{}", info))));
    }

    private static IEnumerable<JsonTypeInfo> TypesOf(JsonSerializerContext context) =>
        context.GetType().GetProperties().Select(property => property.GetValue(context)).OfType<JsonTypeInfo>();
}
