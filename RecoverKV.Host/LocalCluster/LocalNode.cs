using System.Globalization;
using System.Text.RegularExpressions;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Host.LocalCluster;

/// <summary>One node of a local cluster.</summary>
/// <param name="Id">Its node id, from node1 to node99.</param>
/// <param name="Port">Its port.</param>
/// <param name="Folder">Its data directory, an absolute path.</param>
internal sealed partial record LocalNode(string Id, int Port, string Folder)
{
    /// <summary>The highest number in an id.</summary>
    public const int MaxNumber = 99;

    private const string Prefix = "node";

    /// <summary>The host in its address.</summary>
    public string Host { get; init; } = LocalClusterOptions.Host;

    /// <summary>The number in its id less one, which is how far its API ports are above those of node1.</summary>
    public int Offset => int.Parse(Id.AsSpan(Prefix.Length), CultureInfo.InvariantCulture) - 1;

    /// <summary>HOST:PORT.</summary>
    public string Address => string.Create(CultureInfo.InvariantCulture, $"{Host}:{Port}");

    /// <summary>Its configuration file.</summary>
    public string ConfigFile => Path.Combine(Folder, NodeConfigFile.Name);

    /// <summary>What it prints goes here.</summary>
    public string LogFile => Path.Combine(Folder, "node.log");

    /// <summary>Whether <c>up</c> runs this member. Somebody else has to run any other.</summary>
    public static bool IsLocal(Member member) =>
        member.Host is LocalClusterOptions.Host or "localhost" && LocalId().IsMatch(member.Node.Name);

    /// <summary>The node of a member that <see cref="IsLocal"/>, under the data directory of <c>up</c>.</summary>
    public static LocalNode Of(Member member, string data) =>
        new(member.Node.Name, member.Port, Path.Combine(Path.GetFullPath(data), member.Node.Name))
        {
            Host = member.Host,
        };

    /// <summary>The node with this number, at the port that follows from that of node1.</summary>
    public static LocalNode Numbered(int number, int firstPort, string data)
    {
        var id = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number}");
        return new LocalNode(id, firstPort + number - 1, Path.Combine(Path.GetFullPath(data), id));
    }

    [GeneratedRegex(@"\Anode[1-9][0-9]?\z")]
    private static partial Regex LocalId();
}
