using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Boundaries;

// A replica does not know which key space it serves: what differs is in its SpaceRuntime. The sources are searched,
// because constants such as the default space's name leave no trace in an assembly.
public sealed partial class BoundariesSpec
{
    private static readonly Naming[] MayNameDefaultSpace =
    [
        new("Actors/Gateway/SpaceRuntime.cs Actors/Gateway/NodeHost.cs Actors/Configuration/NodeSettings.Spaces.cs",
            "They define the default space, which is all that a node without a server has."),
        new("Server/RecoverKvServer.cs Server/Spaces/Hosting/SpaceHost.cs Actors/Accounting/MemoryAccount.cs",
            "They create it, give it the memory that the others leave, and stop it last, as it has the node's port."),
        new("Actors/Listener/ConnectionAcceptor.cs Server/Spaces/KeySpaces.cs Server/Spaces/Fronts/SpaceCalls.cs "
            + "Server/ActorApi/SpaceStores.cs Server/Etcd/EtcdEndpoint.cs Server/Http/Console/SpaceConsoles.cs",
            "They route a client by the name that it gives, and the catalogue does not list this one."),
        new("Server/Spaces/Planning/CommandChecks.cs Server/Spaces/Hosting/SpaceFiles.cs",
            "No other space may take its name."),
        new("Server/Spaces/Planning/Impact.cs Server/Spaces/Hosting/NodeReporter.cs Server/Monitoring/SpaceGauges.cs "
            + "Server/Spaces/Planning/UserLineage.cs",
            "Plans and reports add it to the spaces of the catalogue."),
        new("Server/Backups/ArchivedSpaces.cs Server/Backups/PoolBackup.cs Server/Backups/PoolHistory.cs "
            + "Server/Backups/PoolRestore.cs Server/Backups/PurgeGuard.cs",
            "They run outside a node, and find the catalogue in its backup or archive."),
        new("Server/Backups/StoppedNode.cs", "It runs outside a node, and names the files at the top of a directory."),
    ];

    [Fact]
    public void Only_creation_routing_and_planning_name_the_default_space() =>
        AssertNone(DefaultSpaceProblems(NodeSources()));

    [Theory]
    [InlineData("if (_settings.Space.Name == SpaceName.Default) return;")]
    [InlineData("if (_settings.Space.Name is \"default\") return;")]
    [InlineData("var keepsReserve = settings.Space.Node is null;")]
    [InlineData("if (settings is { Space.Node: null }) return;")]
    [InlineData("if (Id == Guid.Empty) return false;")]
    [InlineData("if (replica == host.DefaultSpace) return;")]
    [InlineData("if (_runtime == SpaceRuntime.OfDefault) return;")]
    [InlineData("public Ticker(bool isDefault)")]
    public void A_question_for_the_default_space_and_a_needless_permission_are_found(string line)
    {
        var problems = DefaultSpaceProblems(new() { ["Actors/Timers/Ticker.cs"] = ["// SpaceName.Default", line] });
        Assert.Equal($"Actors/Timers/Ticker.cs may not name the default space: {line}", problems[0]);
        Assert.Contains("Server/Spaces/KeySpaces.cs does not name the default space", problems);
    }

    private static List<string> DefaultSpaceProblems(Dictionary<string, string[]> sources)
    {
        var found = (
            from source in sources
            from line in source.Value
            let code = line.Trim()
            where !code.StartsWith("//", StringComparison.Ordinal) && DefaultSpace().IsMatch(code)
            select (File: source.Key, Code: code)).ToList();
        var allowed = MayNameDefaultSpace.SelectMany(naming => naming.Files.Split(' ')).ToList();
        return
        [
            .. found.Where(use => !allowed.Contains(use.File))
                .Select(use => $"{use.File} may not name the default space: {use.Code}"),
            .. allowed.Except(found.Select(use => use.File)).Select(file => $"{file} does not name the default space"),
        ];
    }

    private static Dictionary<string, string[]> NodeSources() => (
        from project in new[] { Actors.Name, Server.Name }
        from path in Directory.GetFiles(Path.Combine(Repository.Root, project), "*.cs", SearchOption.AllDirectories)
        let file = Path.GetRelativePath(Repository.Root, path).Replace('\\', '/')["RecoverKV.".Length..]
        where !file.Contains("/obj/", StringComparison.Ordinal)
        select (file, path)).ToDictionary(source => source.file, source => File.ReadAllLines(source.path));

    [GeneratedRegex(
        """
        SpaceName\.Default | (==|!=|is|not)\ "default" | Space:\ "" | \.Space\.Length  # by its name
        | \b(Id|[sS]pace)\ [=!]=\ Guid\.Empty                                          # by its id
        | [sS]ettings\.Space\ is | Space\.Node(\ is|\ [=!]=|:)                         # by its settings
        | DefaultSpace | \b(Forwards|Of|Open|is)Default\b | [iI]sOfSpace               # by a member or a flag
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex DefaultSpace();

    private sealed record Naming(string Files, string Reason);
}
