using System.Diagnostics;
using System.Text.RegularExpressions;
using Mono.Cecil;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs.Stories;

namespace RecoverKV.Specs;

/// <summary>Keeps <c>dotnet test</c> short. It inspects the compiled calls and measures no time, so its result is the
/// same on every machine.</summary>
public sealed partial class QuicknessSpec
{
    private const int MaxStories = 15;

    private static readonly Type[] Stories =
        [.. typeof(Story).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Story)))];

    [Fact]
    public void Only_stories_wait_or_start_nodes_and_nothing_starts_a_program()
    {
        var found = SlowCalls().Where(call => call.Type != nameof(QuicknessSpec)).ToList();
        Assert.True(found.Count == 0, $"Move these to a project of the gate:\n{string.Join('\n', found)}");
    }

    [Fact]
    public void Slow_calls_are_found() => Assert.Equal(
        ["Poll.UntilAsync", "Process.Start", "Task.Delay", "TestCluster.StartAsync"],
        SlowCalls().Where(call => call.Type == nameof(QuicknessSpec)).Select(call => call.Call).Order());

    [Fact]
    public void The_stories_stay_few()
    {
        var facts = Stories.SelectMany(type => type.GetMethods())
            .SelectMany(method => method.GetCustomAttributes(typeof(FactAttribute), inherit: false)).ToList();
        Assert.InRange(facts.Count, 1, MaxStories);
        Assert.DoesNotContain(facts, fact => fact is TheoryAttribute);
    }

    // It is only inspected.
    internal static async Task SlowExampleAsync()
    {
        await Task.Delay(1);
        await Poll.UntilAsync(() => Process.Start("etcd").HasExited);
        await TestCluster.StartAsync(3);
    }

    private static List<(string Type, string Call)> SlowCalls()
    {
        using var module = ModuleDefinition.ReadModule(typeof(QuicknessSpec).Assembly.Location);
        return
        [
            .. from type in module.GetTypes()
               let owner = type.FullName.Split('/')[0]
               from method in type.Methods.Where(method => method.HasBody)
               from called in method.Body.Instructions.Select(step => step.Operand).OfType<MethodReference>()
               let call = $"{called.DeclaringType.Name}.{called.Name}"
               where StartsProgram().IsMatch(call) || (Waits().IsMatch(call) && !IsOfStories(owner))
               select (owner.Split('.')[^1], call),
        ];
    }

    private static bool IsOfStories(string type) =>
        type.StartsWith($"{typeof(TestCluster).Namespace}.", StringComparison.Ordinal)
        || Stories.Append(typeof(Story)).Append(typeof(Etcd.EtcdClient)).Any(each => each.FullName == type);

    [GeneratedRegex(@"^(Process\.Start|TestedProgram\.)")]
    private static partial Regex StartsProgram();

    [GeneratedRegex(
        """
        ^( Task\.Delay | Thread\.Sleep | SpinWait\. | Stopwatch\. | Poll\. | EtcdClient\.Wait
         | (RecoverKv(Node|Server|TestCluster)|TestCluster|TestNode)\.Start | MultiNodeSpec\. )
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Waits();
}
