using System.Text.Json;
using System.Text.RegularExpressions;
using RecoverKV.Chaos;
using RecoverKV.Specs.EndToEnd;

namespace RecoverKV.Specs.Manual;

/// <summary>
/// Runs the programs of <c>docs/use/languages.md</c> against <c>recoverkv up</c>, with its free ports in place of the
/// default ones. The libraries are installed beforehand, so of each shell block only the last line runs.
/// </summary>
[Collection(nameof(DefaultCluster))]
[Trait(Tier.Name, Tier.Slow)]
public sealed class FirstCallSpec(DefaultCluster cluster)
{
    private const string GoPath = "/usr/share/gocode";

    private static readonly Page Languages = Page.Read("use/languages.md");
    private static readonly string[] DefaultPorts = ["2379", "22379", "32379"];

    private static string? NodeModules => (Environment.GetEnvironmentVariable("NODE_PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .FirstOrDefault(directory => Directory.Exists(Path.Combine(directory, "etcd3")));

    [ProgramFact($"{GoPath}/src/go.etcd.io/etcd/clientv3/doc.go", "apt-get install golang-go golang-etcd-server-dev")]
    [Trait(Tier.Name, Tier.Full)]
    public async Task The_Go_program_prints_what_the_page_says()
    {
        // Debian 12 has the client of etcd 3.4, which has the same calls under an older import path.
        var go = Languages.Section("Go");
        var file = Save(go, go.Block("go").Replace("etcd/client/v3", "etcd/clientv3", StringComparison.Ordinal));
        string[] variables = ["GO111MODULE=off", $"GOPATH={GoPath}"];
        // With an empty cache, the compiler takes longer than a script may.
        await Commands.RunAsync(["env", .. variables, "go", "build", "-o", "/dev/null", file]);

        await AssertOutputAsync(go, $"export {string.Join(' ', variables)}");
    }

    [ProgramFact("/usr/lib/python3/dist-packages/etcd3/client.py", "apt-get install python3-etcd3")]
    public async Task The_Python_program_prints_what_the_page_says()
    {
        var python = Languages.Section("Python");
        Save(python, python.Block("python"));

        await AssertOutputAsync(python);
    }

    [NodeFact]
    [Trait(Tier.Name, Tier.Full)]
    public async Task The_Node_program_prints_what_the_page_says()
    {
        var node = Languages.Section("Node.js");
        var package = JsonElement.Parse(await File.ReadAllTextAsync($"{NodeModules}/etcd3/package.json"));
        Assert.Equal(node.Find(@"npm install etcd3@(\S+)")[0], package.GetProperty("version").GetString());
        Save(node, node.Block("js"));

        // An import ignores NODE_PATH.
        await AssertOutputAsync(node, $"ln -s '{NodeModules}' node_modules");
    }

    private string Save(Page section, string program)
    {
        var ports = DefaultPorts.Zip(cluster.Urls("etcd").Select(url => $"{new Uri(url).Port}")).ToDictionary();
        var file = cluster.Machine.Folder.File(section.Find("Save this as `(.*?)`")[0]);
        File.WriteAllText(file, Regex.Replace(program, @"\b\d{4,5}\b", port => ports[port.Value]));
        return file;
    }

    private async Task AssertOutputAsync(Page section, string setup = "")
    {
        await cluster.Client.PutAsync("greeting", "from an earlier program");

        var output = await cluster.Machine.RunAsync($"{setup}\n{section.Block("sh").TrimEnd().Split('\n')[^1]}");

        Assert.Equal(Languages.Block("text"), output);
    }

    private sealed class NodeFactAttribute() : ProgramFactAttribute(NodeModules is null || !Commands.Exists("node")
        ? "needs node and etcd3: npm install --prefix DIR etcd3@1.1.2, and set NODE_PATH=DIR/node_modules"
        : null);
}
