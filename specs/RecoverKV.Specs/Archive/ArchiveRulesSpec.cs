using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Replica;
using RecoverKV.Chaos.S3;
using RecoverKV.Host.Deployment;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Uploading;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.Archive;

public sealed class ArchiveRulesSpec
{
    [Fact]
    public void Overlapping_segments_make_one_range_and_a_gap_makes_a_hole()
    {
        (int First, int Last)[] log = [(8, 12), (1, 5), (3, 9), (6, 7), (19, 25), (30, 31)];
        var inventory = new Inventory(
            [At(2), At(10), At(20)], log.Select(range => new SegmentName(range.First, new Point(range.Last, 0, 0))));

        Assert.Equal([(2, 12), (20, 25)], inventory.Ranges().Select(range => (range.Start.Uid, range.End.Uid)));
        Assert.Equal([(12, 19), (25, 31)], inventory.Holes().Select(hole => (hole.After.Uid, hole.Last)));
    }

    [Theory]
    [InlineData(9, 9, 2)]
    [InlineData(7, 7, 1)]
    [InlineData(900, 3, 0)]
    [InlineData(3, 900, 0)]
    public void A_snapshot_expires_only_by_both_clocks(int nodeDay, int storeDay, int expired) => Assert.Equal(
        expired, Retention.Expired([At(1), At(2, 2, 2), At(3, nodeDay, storeDay)], TimeSpan.FromDays(7)).Count);

    [Fact]
    public void The_marks_of_a_day_are_bounded_and_the_recent_ones_stay_precise()
    {
        const int count = 864_000;
        var marks = new LogMarks();
        for (var uid = 1; uid <= count; uid++) marks.Add(new LogMark(uid, uid, 0, uid * LogMarks.Precision));

        Assert.InRange(marks.Covering(1, count).Count, 1, LogMarks.Capacity);
        Assert.Equal(8000, marks.Covering(count - 7999, count).Count);
    }

    [Theory]
    [InlineData("url = \"s3://bucket\"", "encryption = off")]
    [InlineData("url = \"s3://id:hunter2@bucket\"", "must not have credentials")]
    [InlineData("s3.endpoint = \"https://id:hunter2@host\"", "must not have credentials")]
    [InlineData("url = \"https://host/bucket\"", "s3://BUCKET/PREFIX")]
    [InlineData("url = \"s3:/bucket\"", "s3://BUCKET/PREFIX")]
    [InlineData("url = \"d/archive\"", "outside recoverkv.data")]
    [InlineData("url = a, key-file = k, encryption = off", "remove either")]
    public void A_bad_setting_is_refused_without_repeating_a_secret(string settings, string cause)
    {
        var refusal = Assert.Throws<InvalidSettingsException>(() => NodeSettings.FromText(
            $$"""recoverkv { node = a, members = ["a@127.0.0.1:1"], data = d, archive { {{settings}} } }"""));

        Assert.Contains(cause, refusal.Message);
        Assert.DoesNotContain("hunter2", refusal.Message);
    }

    [Fact]
    public async Task Init_gives_founders_and_further_nodes_the_same_archive_and_key()
    {
        using var folder = new TemporaryFolder();
        var (path, credentials) = (folder.File("cluster"), folder.File("credentials"));
        await File.WriteAllTextAsync(credentials, $"{S3Server.Credentials}[private]\naws_access_key_id = other\n");

        var first = await CommandRun.OfAsync(
            ["init", path, "a@127.0.0.2", "--archive", "s3://backups/kv", "--s3-credentials-file", credentials]);
        var further = await CommandRun.OfAsync(["init", path, "b@127.0.0.3"]);

        Assert.Equal((0, 0), (first.Code, further.Code));
        Assert.Equal(
            ["s3://backups/kv", "s3://backups/kv"],
            new ClusterDirectory(path, 1).ReadNodes().Select(node => $"{node.Archive?.Location}"));
        Assert.Single(new[] { "", "a", "b" }
            .DistinctBy(node => KeyRing.Load(Path.Combine(path, node, "archive.keys")).CurrentId));
        Assert.EndsWith($"{S3Server.SecretKey}\n", File.ReadAllText(Path.Combine(path, "b", "archive.credentials")));
    }

    private static SnapshotName At(long uid, int nodeDay = 0, int storeDay = 0) =>
        new(new Point(uid, 0, nodeDay * 86_400_000L), Guid.NewGuid(), DateTime.UnixEpoch.AddDays(storeDay));
}
