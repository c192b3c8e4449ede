using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Host.Native;

/// <summary>The types that Akka's settings name. Akka skips some that it cannot find, and loads others long after the
/// start, so the native program looks for all of them first.</summary>
[UnconditionalSuppressMessage("Trimming", "IL2057", Justification = Purpose)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Purpose)]
internal static partial class NamedTypes
{
    private const string Purpose = "It asks what the compiler has kept.";

    private static readonly string[] Readers =
        ["Akka", "Akka.Cluster", "Akka.Discovery", "Akka.Persistence", "Akka.Remote"];

    /// <exception cref="InvalidSettingsException">This is the native program, and it lacks one.</exception>
    public static void Check(Config config, Action<Exception>? report = null)
    {
        if (RuntimeFeature.IsDynamicCodeSupported || config.IsEmpty) return;
        report ??= static problem => throw problem;
        foreach (var (path, name, isCreated) in In(config.Root))
        {
            if (Find(name) is not { } type || isCreated && !CanCreate(type))
                report(new InvalidSettingsException(
                    $"{path}: the native program does not contain the type \"{name}\", and cannot load plugins. "
                    + "Use the managed program, which `packaging/build.sh --managed` builds"));
        }
    }

    /// <summary>What Akka needs to know of a type: its constructors, and which of Akka's interfaces it has.</summary>
    public static string Describe(string name) => Find(name) is { } type ? Describe(type) : "missing";

    /// <summary>The names of types among the keys and values.</summary>
    public static IEnumerable<(string Path, string Name, bool IsCreated)> In(HoconValue value, string path = "")
    {
        if (value.IsObject())
            return value.GetObject().Items.SelectMany(item => Named(item.Key, isCreated: false)
                .Concat(In(item.Value, path.Length == 0 ? item.Key : $"{path}.{item.Key}")));
        return value.IsString()
            ? Named(value.GetString(), isCreated: true)
            : value.GetArray().SelectMany(item => In(item, path));

        (string, string, bool)[] Named(string? text, bool isCreated) =>
            text is [_, ..] && (QualifiedName().IsMatch(text) || isCreated && SettingOfType().IsMatch(path))
                ? [(path, text, isCreated)]
                : [];
    }

    // Only a part of these two is compiled.
    private static bool CanCreate(Type type) =>
        type.Name is not ("SqlWriteJournal" or "NewtonSoftJsonSerializer")
        && (type.IsAbstract || ConstructorsOf(type) > 0);

    // A name without an assembly means a type in the assembly that reads the setting.
    private static Type? Find(string name) =>
        !TypeName.TryParse(name, out var parsed) ? null
        : parsed.AssemblyName is not null ? Type.GetType(name)
        : Readers.Select(assembly => Type.GetType($"{name}, {assembly}")).FirstOrDefault(type => type is not null);

    private static string Describe(Type type) => $"{ConstructorsOf(type)} " + string.Join(
        ' ',
        type.GetInterfaces().Select(each => $"{each}")
            .Where(each => each.StartsWith("Akka.", StringComparison.Ordinal)).Order());

    private static int ConstructorsOf(Type type) =>
        type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic).Length;

    [GeneratedRegex(@"^\s*[\p{L}_]\w*\.[\w.+`]+(\[.*\])?\s*,\s*[\w.-]+\s*(,\s*\w+=.*)?$")]
    private static partial Regex QualifiedName();

    [GeneratedRegex(@"([.-]class|\.loggers|\.extensions|\.implementation|\.serializers\.[^.]+)$")]
    private static partial Regex SettingOfType();
}
