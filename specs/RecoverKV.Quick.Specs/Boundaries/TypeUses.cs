using System.Text.RegularExpressions;
using Mono.Cecil;

namespace RecoverKV.Specs.Boundaries;

/// <summary>A top-level type, and its source file relative to the project.</summary>
internal sealed record SourceType(string Name, string File);

/// <summary>Finds which types of a project use which, from its assembly. Uses of constants leave no trace there, and
/// generated types have no source file.</summary>
internal static partial class TypeUses
{
    public static HashSet<(SourceType From, SourceType To)> Of(string project)
    {
        var sources = SourcesOf(Path.Combine(Repository.Root, project));
        using var module = ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{project}.dll"));
        return
        [
            .. from type in module.GetTypes()
               from user in SourceOf(type)
               from used in ReferencesOf(type).SelectMany(TypesIn).Distinct().SelectMany(SourceOf)
               select (user, used),
        ];

        IEnumerable<SourceType> SourceOf(TypeReference type) => sources[type.FullName.Split('/', '`')[0]];
    }

    private static ILookup<string, SourceType> SourcesOf(string root) => (
        from path in Directory.GetFiles(root, "*.cs", SearchOption.AllDirectories)
        let file = Path.GetRelativePath(root, path).Replace('\\', '/')
        where !file.StartsWith("obj/", StringComparison.Ordinal)
        let text = File.ReadAllText(path)
        from name in Declaration().Matches(text).Select(match => match.Groups[1].Value)
        select (Key: $"{Namespace().Match(text).Groups[1]}.{name}", Type: new SourceType(name, file)))
        .ToLookup(pair => pair.Key, pair => pair.Type);

    private static object?[] ReferencesOf(TypeDefinition type) =>
    [
        type.BaseType, .. type.Interfaces.Select(i => i.InterfaceType), .. type.Fields.Select(f => f.FieldType),
        .. type.Methods.SelectMany(m => m.Parameters.Select(p => p.ParameterType).Append(m.ReturnType)),
        .. type.Methods.Where(m => m.HasBody).SelectMany(m => m.Body.Instructions.Select(i => i.Operand)
            .Concat(m.Body.ExceptionHandlers.Select(handler => handler.CatchType))),
    ];

    private static IEnumerable<TypeReference> TypesIn(object? reference) => reference switch
    {
        GenericInstanceType type => type.GenericArguments.Append(type.ElementType).SelectMany(TypesIn),
        TypeSpecification type => TypesIn(type.ElementType),
        TypeReference type => [type],
        GenericInstanceMethod method => method.GenericArguments.Append(method.DeclaringType).SelectMany(TypesIn),
        MemberReference member => TypesIn(member.DeclaringType),
        _ => [],
    };

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^(?:[a-z]+ )+(?:class|struct|interface|enum|record|delegate \S+) (\w+)", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
