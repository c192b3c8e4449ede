using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using RecoverKV.Client.Extensions;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>An application gets the same settings from <c>apply</c> as from Microsoft's JSON provider.</summary>
public sealed class AppliedSettingsSpec
{
    private static readonly string[] Names =
    [
        "a", "A", "b", "key", "value", "0", "1", "a:b", "a/b", "/", "https://x/", "", " ", "é", "\\", "\"", "\n",
        "😀",
    ];

    private static readonly string[] Scalars =
        ["null", "true", "false", "0", "-1.10", "1E+3", "1234567890123456789012", "\"\"", "\"\\u00ff\"", "\"\\ufffd\""];

    private static readonly string[] Nulls = ["null", "Null", "NULL", "~", ""];

    private static readonly string[] Gaps = ["", "", " ", "\r\n", "/* c */", "// c\n"];

    [Fact]
    public async Task Random_files_give_the_settings_of_AddJsonFile_at_the_start_and_after_a_reload()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        using var running = Load(builder => builder.AddRecoverKv(cluster.ConnectionString, prefix: "app"));
        var accepted = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var json = Container(random, depth: 0, isObject: true);
            // Under another name, a flat object with slashes, or with a key and a value, is refused as ambiguous.
            var isPlain = !json.Replace("/*", "").Replace("*/", "").Replace("// ", "").Contains('/')
                && !json.Contains("\"key\"");
            var file = folder.File(isPlain ? "settings.json" : "appsettings.json");
            await File.WriteAllTextAsync(file, json, new UTF8Encoding(encoderShouldEmitUTF8Identifier: seed % 3 == 0));

            var run = await CommandRun.OfAsync(
                ["apply", file, "--prefix", "app", "--prune", "--force", "-c", cluster.Endpoints]);

            if (Expected(file) is not { } expected)
            {
                Assert.True(run.Code == 2, json);
                continue;
            }

            // Microsoft's provider lets an empty container replace an earlier value, and has a setting without a name.
            if (run.Error.Contains("is already set") || run.Error.Contains("the key is empty")) continue;
            Assert.True(run.Code == 0, $"{json}\n{run.Error}");
            await Poll.UntilAsync(() => Settings(running).SequenceEqual(expected));
            if (++accepted % 10 != 0) continue;
            using var started = Load(builder => builder.AddRecoverKv(cluster.ConnectionString, prefix: "app"));
            Assert.Equal(expected, Settings(started));
        }

        Assert.InRange(accepted, 200, 290);
    }

    [Fact]
    public async Task Sequences_of_layers_in_JSON_and_YAML_replace_what_they_set_and_keep_the_rest()
    {
        using var folder = new TemporaryFolder();
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        using var running = Load(builder => builder.AddRecoverKv(cluster.ConnectionString, prefix: "app"));
        var expected = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        var accepted = 0;
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var layers = Enumerable.Range(0, random.Next(1, 4)).Select(i => SaveLayer(folder, i, random)).ToList();
            // The first spec covers the files that are refused.
            if (layers.Exists(layer => Expected(layer.Json) is null)) continue;
            var prunes = seed % 20 == 0;
            string[] arguments =
            [
                .. layers.Select(layer => layer.Applied), "--prefix", "app", "-c", cluster.Endpoints,
                .. prunes ? new[] { "--prune", "--force" } : [],
            ];

            var run = await CommandRun.OfAsync(["apply", .. arguments]);

            if (Regex.IsMatch(run.Error, "is already set|is set twice|the key is empty")) continue;
            Assert.True(run.Code == 0, $"seed {seed}: {run.Error}");
            using var files = Load(builder => layers.Aggregate(builder, (all, layer) => all.AddJsonFile(layer.Json)));
            var closed = layers.SelectMany(layer => ValuesAndArrays(layer.Root, null)).ToList();
            var named = files.AsEnumerable().Select(each => each.Key).ToHashSet(expected.Comparer);
            foreach (var name in expected.Keys.Where(name => prunes || named.Contains(name)
                || closed.Exists(path => name.StartsWith($"{path}:", StringComparison.OrdinalIgnoreCase))).ToList())
                expected.Remove(name);
            foreach (var (provider, name) in files.Providers.SelectMany(each => named.Select(name => (each, name))))
                if (provider.TryGet(name, out var value)) expected[name] = value;
            using var model = Load(builder => builder.AddInMemoryCollection(expected));
            await Poll.UntilAsync(() => Settings(running).SequenceEqual(Settings(model)));
            Assert.Equal(0, (await CommandRun.OfAsync(["diff", .. arguments])).Code);
            accepted++;
        }

        Assert.InRange(accepted, 120, 290);
    }

    [Fact]
    public async Task The_settings_of_the_sample_apply()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var file = Path.Combine(Repository.Root, "docs", "samples", "Fleet", "settings.json");

        await CommandRun.OfAsync(["apply", file, "--prefix", "fleet/settings", "--prune", "-c", cluster.Endpoints]);

        Assert.Equal("True", (await cluster.Client.GetAsync("fleet/settings/FeatureManagement/Signature")).Text);
    }

    // Saves random settings as JSON. What is applied is that file, or the same settings as YAML.
    private static (string Json, string Applied, JsonElement Root) SaveLayer(
        TemporaryFolder folder, int index, Random random)
    {
        var (json, yaml) = (folder.File($"appsettings.{index}.json"), folder.File($"{index}.yaml"));
        var text = Container(random, depth: 0, isObject: true);
        var root = JsonElement.Parse(
            text, new JsonDocumentOptions { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip });
        File.WriteAllText(json, text);
        File.WriteAllText(yaml, Yaml(root, "\n", random));
        return (json, random.Next(2) == 0 ? json : yaml, root);
    }

    private static string Yaml(JsonElement node, string indent, Random random) => node.ValueKind switch
    {
        JsonValueKind.Object => node.GetPropertyCount() == 0 ? "{}" : string.Concat(node.EnumerateObject().Select(
            each => $"{indent}{JsonSerializer.Serialize(each.Name)}: {Yaml(each.Value, indent + "  ", random)}")),
        JsonValueKind.Array => node.GetArrayLength() == 0 ? "[]" : string.Concat(node.EnumerateArray().Select(
            each => $"{indent}- {Yaml(each, indent + "  ", random)}")),
        JsonValueKind.Null => Nulls[random.Next(Nulls.Length)],
        // Scalars stay as typed, and .NET reads JSON's true as "True".
        JsonValueKind.True or JsonValueKind.False => node.ToString(),
        _ => node.GetRawText(),
    };

    private static IEnumerable<string> ValuesAndArrays(JsonElement node, string? path) =>
        node.ValueKind != JsonValueKind.Object ? [path!] : node.EnumerateObject().SelectMany(
            each => ValuesAndArrays(each.Value, path is null ? each.Name : $"{path}:{each.Name}"));

    private static ConfigurationRoot Load(Func<IConfigurationBuilder, IConfigurationBuilder> add) =>
        (ConfigurationRoot)add(new ConfigurationBuilder()).Build();

    private static string[]? Expected(string file)
    {
        try
        {
            using var configuration = Load(builder => builder.AddJsonFile(file));
            return Settings(configuration);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    // Unlike AsEnumerable, a provider tells a null from a missing setting.
    private static string[] Settings(ConfigurationRoot root) =>
    [
        .. root.AsEnumerable().Select(each => $"{each.Key.ToUpperInvariant()} "
            + (root.Providers.Single().TryGet(each.Key, out var value) ? JsonSerializer.Serialize(value) : "-"))
            .Order(StringComparer.Ordinal),
    ];

    private static string Container(Random random, int depth, bool isObject)
    {
        var items = Enumerable.Range(0, random.Next(depth == 0 ? 6 : 4))
            .Select(_ => $"{Gap()}{(isObject ? $"{Name()}:" : "")}{Gap()}{Value()}{Gap()}").ToList();
        var text = string.Join(',', items) + (items.Count > 0 && random.Next(4) == 0 ? "," : "");
        return isObject ? $"{Gap()}{{{text}}}{Gap()}" : $"[{text}]";

        string Gap() => Gaps[random.Next(Gaps.Length)];

        string Name() => JsonSerializer.Serialize(Names[random.Next(Names.Length)]);

        string Value() => random.Next(depth < 4 ? 6 : 3) switch
        {
            0 => Name(),
            1 or 2 => Scalars[random.Next(Scalars.Length)],
            var kind => Container(random, depth + 1, isObject: kind > 3),
        };
    }
}
