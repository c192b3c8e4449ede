using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Reverts;

namespace RecoverKV.Specs.Reverts;

public sealed class SavedPlanSpec
{
    // The sample returns to a load of 1,024 keys, after their deletion and a put of "knew".
    [Fact]
    public void The_sample_of_a_saved_plan_opens_whole()
    {
        var path = Path.Combine(Repository.Root, "specs", "RecoverKV.Specs", "Reverts", "format-1.plan");
        using var reader = new BinaryReader(File.OpenRead(path));

        var (revision, planned, steps) = SavedPlan.Read(reader);

        Assert.Equal((1025L, 1027L), (revision, planned));
        Assert.Equal(
            Enumerable.Range(0, 1024).Select(i => (RevertAction.Restore, $"k{i:D4}", $"v{i:D4}", false))
                .Append((RevertAction.Delete, "knew", "", true)),
            steps.Select(step => (step.Action, $"{step.Key}", Encoding.UTF8.GetString(step.Value.Span), step.Uid > 0)));
    }
}
