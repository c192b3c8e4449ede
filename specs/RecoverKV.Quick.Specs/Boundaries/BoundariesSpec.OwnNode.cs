using Mono.Cecil;

namespace RecoverKV.Specs.Boundaries;

// A node does not dial itself.
public sealed partial class BoundariesSpec
{
    private static readonly string[] Connecting =
        ["RecoverKvClient.ConnectAsync", "ClientSource..ctor", "Dialer.ConnectAsync"];

    [Fact]
    public void Only_the_store_creates_clients_of_its_own_node()
    {
        string[] expected =
        [
            // The endpoint of `recoverkv up`, whose nodes are other processes.
            "GrpcOptions",
            // It asks the nodes of the cluster that this one wants to join.
            "Joiner",
            // Its clients have the in-process link, as InProcessLinkSpec shows.
            "NodeStore",
            // The application's own client.
            "RecoverKvTestCluster",
        ];

        Assert.Equal(expected, CreatorsOfClients(Actors.Name).Union(CreatorsOfClients(Server.Name)).Order());
    }

    private static List<string> CreatorsOfClients(string project)
    {
        using var module = ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{project}.dll"));
        return
        [
            .. from type in module.GetTypes()
               from method in type.Methods.Where(method => method.HasBody)
               from called in method.Body.Instructions.Select(step => step.Operand).OfType<MethodReference>()
               where Connecting.Contains($"{called.DeclaringType.Name}.{called.Name}")
               select type.FullName.Split('/')[0].Split('.')[^1],
        ];
    }
}
