using System.Text.RegularExpressions;

namespace RecoverKV.Specs.Protocol;

/// <summary>
/// Core and state are functions of their inputs: no clock, no randomness, no I/O, no tasks and no Akka under Protocol/
/// and State/. Time and seeds come in as inputs, so that the simulator and a journal's replay run the same code as a
/// node does. And agreement knows nothing of keys: what requests mean is the state's alone.
/// </summary>
public sealed partial class PuritySpec
{
    [GeneratedRegex(
        @"\b(DateTime|DateTimeOffset|TimeProvider|Stopwatch|Environment|Random|RandomNumberGenerator|NewGuid"
        + @"|CreateVersion7"
        + @"|Task|ValueTask|Thread|Timer|async|await|lock|File|Directory|Socket|Console|Akka)\b")]
    private static partial Regex Impure();

    [GeneratedRegex(@"//[^\n]*|/\*.*?\*/|@?""(\\.|[^""\\])*""", RegexOptions.Singleline)]
    private static partial Regex CommentOrText();

    [GeneratedRegex(@"\b(Key|KeyRange|WriteOperation|OperationKind|Operations|ScanItem)\b")]
    private static partial Regex OfKeys();

    [GeneratedRegex(@"\b(ReplicaCore|ProtocolOptions|Effect|Epoch|View|NodeId|MemberId|Fact|PeerMessage|EntryLog)\b")]
    private static partial Regex OfAgreement();

    [GeneratedRegex(@"\b(KeyValueState|(?<!I)StateMachine)\b")]
    private static partial Regex OfConcreteState();

    [GeneratedRegex(@"\b(ReplicaCore|ReplicaParts|ReplicaLog|EntryLog|Journal|IStateMachine|ServiceState|Quota)\b")]
    private static partial Regex OfReplica();

    private static string[] Violations(string source, Regex rule) =>
        [.. rule.Matches(CommentOrText().Replace(source, "")).Select(m => m.Value)];

    // Each with its file.
    private static string[] Found(string folder, Regex rule)
    {
        var files = Directory.GetFiles(
            Path.Combine(Repository.Root, "RecoverKV.Actors", folder), "*.cs", SearchOption.AllDirectories);
        Assert.NotEmpty(files);
        return [.. files.SelectMany(f => Violations(File.ReadAllText(f), rule).Select(v => $"{f}: {v}"))];
    }

    [Theory]
    [InlineData("Protocol")]
    [InlineData("State")]
    [InlineData("Primitives")]
    [InlineData("Requests")]
    public void No_source_file_uses_a_clock_randomness_io_tasks_or_Akka(string folder) =>
        Assert.Empty(Found(folder, Impure()));

    [Fact]
    public void The_protocol_has_no_word_of_keys()
    {
        Assert.Empty(Found("Protocol", OfKeys()));
        Assert.NotEmpty(Found("State", OfKeys()));
    }

    [Fact]
    public void The_state_has_no_word_of_agreement_but_uids()
    {
        Assert.Empty(Found("State", OfAgreement()));
        Assert.NotEmpty(Found("Protocol", OfAgreement()));
    }

    [Fact]
    public void Only_the_facade_sees_behind_the_interface_of_the_state_machine()
    {
        var found = Found("Protocol", OfConcreteState());
        Assert.NotEmpty(found);
        Assert.All(found, line => Assert.Contains("ReplicaCore.", line, StringComparison.Ordinal));
    }

    [Fact]
    public void The_sequencer_has_no_access_to_the_replica()
    {
        Assert.Empty(Found(Path.Combine("Protocol", "Sequencing"), OfReplica()));
        Assert.NotEmpty(Found(Path.Combine("Protocol", "Replication"), OfReplica()));
    }

    [Theory]
    [InlineData("var now = DateTime.UtcNow;", "DateTime")]
    [InlineData("var t = System.Diagnostics.Stopwatch.StartNew();", "Stopwatch")]
    [InlineData("var r = System.Random.Shared.Next();", "Random")]
    [InlineData("var id = Guid.NewGuid();", "NewGuid")]
    [InlineData("private Task<int> F() => null!;", "Task")]
    [InlineData("using Akka.Actor;", "Akka")]
    [InlineData("var a = 1; /* DateTime */ // Task\nvar b = \"Random // \\\" \"; // Akka", null)]
    [InlineData("private SplitMix64 _random; // \"Tasks\" of a RandomizedThing\nvar x = Randomized;", null)]
    public void The_check_sees_code_and_not_comments(string source, string? found) =>
        Assert.Equal(found is null ? [] : [found], Violations(source, Impure()));
}
