using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Certificates;

namespace RecoverKV.Host.LocalCluster;

/// <summary>The configuration that <c>recoverkv up</c> writes for each of its nodes: the local-node*.conf of the
/// hocon folder, filled in. The first line marks the folder as one that <c>up</c> made and may delete.</summary>
internal static class NodeConfigFile
{
    /// <summary>The file's name, within the data folder of its node.</summary>
    public const string Name = "node.conf";

    /// <summary>The first line of the file.</summary>
    public const string Mark = "# Written by `recoverkv up` at every start of the node: changes here do not last.";

    private const string MembersBegin = "  members = [";
    private const string MembersEnd = "  ]";
    private const string Spare = "  spare = on";

    /// <summary>The text for one node.</summary>
    public static string Text(
        LocalNode node, IReadOnlyList<LocalNode> all, LocalClusterOptions options, bool isSpare = false)
    {
        var text = new StringBuilder();
        text.Append(Mark).Append('\n');
        text.Append("# To change a setting, run `recoverkv up --set KEY=VALUE`.\n");
        text.Append("recoverkv {\n");
        text.Append("  node = ").Append(Quote(node.Id)).Append('\n');
        if (isSpare) AppendJoin(text.Append(Spare).Append('\n'), node, all);
        else if (options.Changed is null) AppendMembers(text, all);
        else if (HasInitialData(node, options)) AppendMembers(text, [.. options.NumberedNodes().Take(options.Nodes)]);
        else AppendJoin(text, node, all);
        text.Append("  data = ").Append(Quote(node.Folder)).Append('\n');
        text.Append("  chaos = ").Append(options.Chaos ? "on" : "off").Append('\n');
        if (options.ChaosSecret.Length > 0)
            text.Append("  chaos-secret = ").Append(Quote(options.ChaosSecret)).Append('\n');
        text.Append("  secret = ").Append(Quote(options.Secret)).Append('\n');
        if (DataFolder.KeepsWeek(options.Data)) text.Append("  history.keep-time = 168h\n");
        AppendTls(text, node, options.Certificates);
        AppendActorApi(text, options.ActorPortOf(node));
        AppendEtcdApi(text, node, all, options);
        AppendHttp(text, options.HttpPortOf(node));
        text.Append("  bind {\n");
        text.Append("    host = ").Append(Quote(LocalClusterOptions.Host)).Append('\n');
        text.Append(CultureInfo.InvariantCulture, $"    port = {node.Port}\n");
        text.Append("  }\n");
        text.Append("}\n");
        return text.ToString();
    }

    /// <summary>An initial node that was down during the first change still needs the list that it began with. Without
    /// its data it must not get that list, because it could then create a second cluster.</summary>
    private static bool HasInitialData(LocalNode node, LocalClusterOptions options) =>
        options.NumberedNodes().Take(options.Nodes).Contains(node) && Marks(node.Folder) && MembersIn(node.Folder) > 0
        && File.Exists(Path.Combine(node.Folder, Actors.Storage.Identity.FileName));

    private static void AppendMembers(StringBuilder text, IReadOnlyList<LocalNode> all)
    {
        text.Append(MembersBegin).Append('\n');
        foreach (var member in all)
            text.Append("    ").Append(Quote($"{member.Id}@{member.Address}")).Append(member == all[^1] ? "\n" : ",\n");
        text.Append(MembersEnd).Append('\n');
    }

    private static void AppendJoin(StringBuilder text, LocalNode node, IReadOnlyList<LocalNode> all)
    {
        text.Append("  address = ").Append(Quote(node.Address)).Append('\n');
        var others = all.Where(other => other != node).Select(other => Quote(other.Address));
        text.Append("  join = [").AppendJoin(", ", others).Append("]\n");
    }

    private static void AppendActorApi(StringBuilder text, int port)
    {
        if (port == 0) return;
        text.Append("  actors {\n");
        text.Append("    enabled = on\n");
        text.Append(CultureInfo.InvariantCulture, $"    port = {port}\n");
        // Another program may take the port while the node is down, and the node must still come back.
        text.Append("    port-in-use = warn\n");
        text.Append("  }\n");
    }

    private static void AppendEtcdApi(
        StringBuilder text, LocalNode node, IReadOnlyList<LocalNode> all, LocalClusterOptions options)
    {
        if (options.EtcdPortOf(node) == 0) return;
        var advertised = all.Union([node]).Where(other => options.EtcdPortOf(other) > 0)
            .Select(other => Quote($"{other.Id}@{LocalClusterOptions.Host}:{options.EtcdPortOf(other)}"));
        text.Append("  etcd {\n");
        text.Append("    enabled = on\n");
        text.Append(CultureInfo.InvariantCulture, $"    port = {options.EtcdPortOf(node)}\n");
        text.Append(CultureInfo.InvariantCulture, $"    space-port-offset = {node.Offset}\n");
        text.Append("    advertise = [").AppendJoin(", ", advertised).Append("]\n");
        text.Append("    port-in-use = warn\n");
        text.Append("  }\n");
    }

    private static void AppendHttp(StringBuilder text, int port)
    {
        if (port == 0) return;
        text.Append("  http {\n");
        text.Append("    enabled = on\n");
        text.Append(CultureInfo.InvariantCulture, $"    port = {port}\n");
        text.Append("    console = read-only\n");
        text.Append("    port-in-use = warn\n");
        text.Append("  }\n");
    }

    private static void AppendTls(StringBuilder text, LocalNode node, CertificateFolder? certificates)
    {
        text.Append("  tls {\n");
        text.Append("    mode = ").Append(certificates is null ? "off" : "on").Append('\n');
        if (certificates is not null)
        {
            text.Append("    certificate = ").Append(Quote(certificates.Certificate(node.Id))).Append('\n');
            text.Append("    key = ").Append(Quote(certificates.Key(node.Id))).Append('\n');
            text.Append("    authority = ").Append(Quote(certificates.Authority)).Append('\n');
        }

        text.Append("  }\n");
    }

    /// <summary>Writes the file, and its folder if that is gone. Nobody else may read it: it has secrets.</summary>
    public static void Write(
        LocalNode node, IReadOnlyList<LocalNode> all, LocalClusterOptions options, bool isSpare = false)
    {
        var text = Text(node, all, options, isSpare);
        Directory.CreateDirectory(node.Folder);
        // A file that is there keeps its mode.
        File.Delete(node.ConfigFile);
        using var file = PrivateFile.Open(node.ConfigFile, FileMode.CreateNew);
        file.Write(text);
    }

    /// <summary>Whether a folder was made by <see cref="Write"/>.</summary>
    public static bool Marks(string folder)
    {
        var file = Path.Combine(folder, Name);
        return File.Exists(file) && File.ReadLines(file).FirstOrDefault() == Mark;
    }

    /// <summary>Whether a node was last started as a spare.</summary>
    public static bool IsSpare(LocalNode node) => Marks(node.Folder) && File.ReadLines(node.ConfigFile).Contains(Spare);

    /// <summary>With how many nodes the cluster of such a folder was created; 0 if its node joined later, or its file
    /// was not finished.</summary>
    public static int MembersIn(string folder) =>
        File.ReadLines(Path.Combine(folder, Name)).SkipWhile(l => l != MembersBegin).Skip(1)
            .TakeWhile(l => l != MembersEnd).Count();

    private static string Quote(string text) => HoconText.Quote(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping);
}
