using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;
using RecoverKV.Host.Certificates;

namespace RecoverKV.Host.Commands;

/// <summary><c>certs DIR [--node ID@HOST ...] [--client NAME ...] [--days N]</c></summary>
internal static class CertsCommand
{
    private static readonly string[] LocalNodes = ["node1@localhost", "node2@localhost", "node3@localhost"];

    public static Command Create(Terminal terminal)
    {
        var folder = Arguments.Text("DIR", "The output directory.");
        var nodes = new Option<string[]>("--node")
        {
            Description = "Create a node certificate for this node ID and host name or IP address. Repeat the option "
                + "for more nodes, or for more hosts of one node. Node certificates are also valid for localhost.",
            HelpName = "ID@HOST",
        };
        var clients = new Option<string[]>("--client")
        {
            Description = "Create a client certificate with this name. Can be repeated.",
            HelpName = "NAME",
        };
        var days = Arguments.Days("--days", 365, 3650, "The validity period of the certificates, in days.");
        var command = new Command("certs",
            "Create a CA and TLS certificates for nodes and clients")
        {
            folder, nodes, clients, days, JsonOutput.NewOption(),
        };
        command.SetAction(parsed =>
        {
            var (given, others) = (parsed.GetValue(nodes) ?? [], parsed.GetValue(clients) ?? []);
            // Who wants one client more does not want other nodes.
            var isAny = given.Length > 0 || others.Length > 0;
            var wanted = isAny ? given : LocalNodes;
            var hosts = wanted.Select(Parse).ToLookup(n => n.Node, n => n.Host);
            string[] names = isAny ? others : [CertificateFolder.Client];
            foreach (var name in names)
            {
                if (!Member.IsNodeId(name) || hosts.Contains(name) || name == "authority")
                    throw new UsageException(
                        $"--client \"{name}\": use up to 32 letters, digits, - and _; the name must not be a node ID "
                        + "or \"authority\"");
            }

            var made = CertificateFolder.Open(parsed.GetRequiredValue(folder));
            foreach (var node in hosts)
            {
                made.MakeNode(node.Key, node, parsed.GetValue(days));
                Print(terminal, parsed, "node", node.Key, made.Certificate(node.Key));
            }

            foreach (var name in names)
            {
                made.MakeClient(name, parsed.GetValue(days));
                Print(terminal, parsed, "client", name, made.Certificate(name));
            }

            Print(terminal, parsed, "ca", "authority", made.Authority);
            return ExitCode.Done;
        });
        return command;
    }

    private static void Print(Terminal terminal, ParseResult parsed, string role, string name, string file) =>
        JsonOutput.Print(terminal, parsed, file, json =>
        {
            json.WriteString("role", role);
            json.WriteString("name", name);
            json.WriteString("file", file);
        });

    private static (string Node, string Host) Parse(string text)
    {
        var at = text.IndexOf('@', StringComparison.Ordinal);
        var (node, host) = at < 0 ? (text, "localhost") : (text[..at], text[(at + 1)..]);
        var wildcard = host.StartsWith("*.", StringComparison.Ordinal)
            && Uri.CheckHostName(host[2..]) == UriHostNameType.Dns ? "*." : "";
        host = host[wildcard.Length..];
        return Member.IsNodeId(node) && node != "authority" && Hosts.Normalize(host, bare: true) is { } normal
            ? (node, wildcard + Hosts.Bare(normal))
            : throw new UsageException(
                $"--node \"{text}\": expected ID@HOST, where HOST is a host name or IP address without a port");
    }
}
