using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using RecoverKV.Actors;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>Only the types that applications use are public.</summary>
public sealed class VisibleApiSpec
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private static readonly Assembly Library = typeof(RecoverKvClient).Assembly;
    private static readonly Type[] PublicTypes = Library.GetExportedTypes();
    private static readonly Type[] NodeTypes = typeof(RecoverKvNode).Assembly.GetExportedTypes();

    [Fact]
    public void Applications_can_reach_every_public_type_of_the_client()
    {
        var reached = new HashSet<Type>();
        var next = new Stack<Type>([
            typeof(RecoverKvClient), typeof(Operation), typeof(ClientLimits), typeof(RecoverKvTelemetry),
            typeof(RecoverKvJsonExtensions),
            .. PublicTypes.Where(t => t.IsAssignableTo(typeof(RecoverKvException))),
        ]);
        while (next.TryPop(out var type))
        {
            if (!reached.Add(type)) continue;
            foreach (var exposed in ExposedBy(type)) next.Push(exposed);
        }

        Assert.Empty(PublicTypes.Except(reached));
    }

    [Fact]
    public void The_actors_library_shows_only_the_node_with_its_settings_and_exceptions() => Assert.Equal(
        "CheckpointSettings Durability GrpcSettings InvalidSettingsException Member NodeExit NodeFailedException "
        + "NodeId NodeSettings QuotaSettings RecoverKvNode TlsSettings",
        string.Join(' ', NodeTypes.Select(t => t.Name).Order(StringComparer.Ordinal)));

    // The gate's analyzers require a line for each public member, and refuse the removal of a released one.
    [Fact]
    public void The_public_API_of_the_actors_library_does_not_grow()
    {
        const int released = 164;
        var listed = Directory.GetFiles(Path.Combine(Repository.Root, "RecoverKV.Actors"), "PublicAPI.*.txt")
            .SelectMany(File.ReadLines).Count(line => line is [not '#', ..]);

        Assert.True(listed == released, $"Expected {released} public members, got {listed}. Make new ones internal.");
    }

    [Fact]
    public void The_public_documentation_cites_no_protocol_rules()
    {
        var publicNames = PublicTypes.SelectMany(type =>
        {
            var name = type.FullName!.Replace('+', '.');
            return type.GetMembers(Declared).Select(m => $"{name}.{m.Name.Replace('.', '#')}").Append(name);
        }).ToHashSet();
        var documented = XDocument.Load(Path.ChangeExtension(Library.Location, "xml")).Descendants("member")
            .Select(m => (Name: m.Attribute("name")!.Value[2..].Split('(', '`')[0], Text: m.Value))
            .Where(m => publicNames.Contains(m.Name)).ToList();

        Assert.Contains(documented, m => m.Name == "RecoverKV.Client.RecoverKvClient.PutAsync");
        Assert.Empty(from m in documented where Regex.IsMatch(m.Text, @"\bR\d+\b|DESIGN") select m.Name);
    }

    /// <summary>The libraries' types among the base class, the nested types and the signatures of the public
    /// members.</summary>
    private static IEnumerable<Type> ExposedBy(Type type) => type.GetMembers(Declared)
        .SelectMany(SignatureOf).Append(type.BaseType ?? typeof(object)).SelectMany(Parts)
        .Where(t => (t.Assembly == Library || NodeTypes.Contains(t)) && !t.IsGenericParameter).Distinct();

    private static IEnumerable<Type> SignatureOf(MemberInfo member) => member switch
    {
        MethodInfo method => [method.ReturnType, .. method.GetParameters().Select(p => p.ParameterType)],
        ConstructorInfo constructor => constructor.GetParameters().Select(p => p.ParameterType),
        FieldInfo field => [field.FieldType],
        Type nested => [nested],
        // Properties and events are covered by their accessors.
        _ => [],
    };

    private static IEnumerable<Type> Parts(Type type) =>
        type.HasElementType ? Parts(type.GetElementType()!) : [type, .. type.GenericTypeArguments.SelectMany(Parts)];
}
