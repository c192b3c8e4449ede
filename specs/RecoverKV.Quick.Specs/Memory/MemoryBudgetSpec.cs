using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Memory;

public sealed class MemoryBudgetSpec
{
    private const long MiB = 1024 * 1024, Machine = 64 * 1024 * MiB;

    [Theory]
    [InlineData("512MiB", 153, 12, 3, 8, 6, 96)]
    [InlineData("2GiB", 768, 64, 16, 60, 30, 480)]
    [InlineData("64GiB", 26163, 64, 16, 64, 64, 1024)]
    public void The_limit_yields_the_quota_and_the_buffers(
        string limit, long quota, long history, long log, long writes, long reads, int actorWatches)
    {
        var settings = With($"memory-limit = {limit}");
        var options = settings.ProtocolOptions(Guid.Empty, 1, 1);

        Assert.Equal(
            (quota, history, log, writes, reads, actorWatches),
            (options.MemoryQuota / MiB, options.HistoryBytes / MiB, options.LogBytesInMemory / MiB,
                options.WaitingBytes / MiB, options.WaitingReadBytes / MiB, settings.ActorApi.MaxWatches));
    }

    [Fact]
    public void Explicit_settings_that_fit_are_kept()
    {
        var settings = With("memory-limit = 64GiB, quota.memory = 300MiB, log-memory = 40MiB, waiting.bytes = 1GiB");
        var options = settings.ProtocolOptions(Guid.Empty, 1, 1);

        Assert.Equal(
            (300 * MiB, 40 * MiB, 1024 * MiB), (options.MemoryQuota, options.LogBytesInMemory, options.WaitingBytes));
        Assert.Empty(settings.Warnings);
        Assert.Empty(With("memory-limit = 256MiB").Warnings);
    }

    [Fact]
    public void Explicit_settings_count_only_as_far_as_the_memory_goes()
    {
        var settings = With("""
            memory-limit = 512MiB, quota.memory = 8GiB, history.keep-bytes = 2GiB, log-memory = 1GiB
            waiting { bytes = 1GiB, read-bytes = 1GiB, requests = 1000000 }
            batch { bytes = 3MiB, in-flight = 64 }
            fetch { bytes = 2MiB, in-flight = 64 }
            actors { max-requests = 1000000, max-watches = 65536 }
            """);
        var (options, api) = (settings.ProtocolOptions(Guid.Empty, 1, 1), settings.ActorApi);
        long[] effective =
        [
            options.MemoryQuota / MiB, options.HistoryBytes / MiB, options.LogBytesInMemory / MiB,
            options.WaitingBytes / MiB, options.WaitingReadBytes / MiB, options.WaitingRequests,
            options.BatchesInFlight, options.FetchesInFlight, api.MaxRequests, api.MaxWatches,
        ];

        Assert.Equal([195, 38, 8, 8, 8, 16384, 5, 8, 16384, 96], effective);
        Assert.Equal(effective.Length, settings.Warnings.Count);
        Assert.Equal(
            "recoverkv.quota.memory: 8192MiB is too much for a node with 512MiB of memory (recoverkv.memory-limit); "
            + "using 195MiB", settings.Warnings[0]);
    }

    [Theory]
    [InlineData("overbook.memory = 4", "this node has 153MiB for keys and values")]
    [InlineData("frame-size = 32MiB", "need 2048MiB of memory")]
    public void A_setting_that_cannot_be_lowered_is_reported(string setting, string warning) =>
        Assert.Contains(warning, Assert.Single(With($"memory-limit = 512MiB, {setting}").Warnings));

    [Fact]
    public void Members_on_one_host_share_the_machine_but_not_an_explicit_limit()
    {
        Assert.Equal(Machine / 2, With("").Memory.Limit);
        Assert.Equal(300 * MiB, With("memory-limit = 300MiB").Memory.Limit);
    }

    [Fact]
    public void A_limit_that_is_too_small_is_refused_and_one_that_is_too_large_is_reported()
    {
        Assert.Contains("256MiB", Assert.Throws<InvalidSettingsException>(() => With("memory-limit = 255MiB")).Message);
        Assert.StartsWith(
            "recoverkv.memory-limit: this process has only", With("memory-limit = 1000TiB").Warnings.Single());
        Assert.Equal(Machine, With("memory-limit = 1000TiB").Memory.Limit);
    }

    [Fact]
    public void A_write_that_the_frames_allow_but_the_memory_does_not_is_refused()
    {
        var settings = With("memory-limit = 256MiB\nframe-size = 64MiB");
        Assert.Equal(8 * MiB, settings.ProtocolOptions(Guid.Empty, 1, 1).MaxWriteBytes);
        var cluster = new Protocol.LinkedCores(1, change: options => options with { MaxWriteBytes = 1000 });
        var large = WriteRequestCodec.Create(1, 1, 0, [Protocol.Given.Put("k", new string('v', 1000))]);

        cluster.Submit(large);

        Assert.Equal(WriteStatus.Full, cluster.ResponseTo(large).Status);
    }

    [Fact]
    public void The_largest_frames_fit_into_the_smallest_limit()
    {
        var memory = With("memory-limit = 256MiB\nframe-size = 64MiB").Memory;

        Assert.All(
            [Use.NativeRequests, Use.NativeResponses, Use.Requests, Use.Responses, Use.PeerLink],
            use => Assert.True(memory.Cap(use) >= 2 * 64 * MiB));
        Assert.Equal(
            (8 * MiB, 64 * MiB, 128 * MiB),
            (memory.Cap(Use.WaitingWrites), memory.Cap(Use.CatchUp), memory.Cap(Use.Requests)));
    }

    [Fact]
    public void Overwritten_records_take_an_eighth_at_most_beyond_the_quota()
    {
        var places = new Dictionary<int, RecordAddress>();
        var memory = new RecordMemory((slot, address) => places[slot] = address) { Quota = 16 * MiB };
        var (random, value) = (new Random(1), new byte[1000]);
        for (var i = 0; i < 64_000; i++)
        {
            var slot = i < 16_000 ? i : random.Next(16_000);
            if (places.Remove(slot, out var before)) memory.Remove(before);
            places[slot] = memory.Add(slot, BitConverter.GetBytes(slot), value, new RecordFields(i, 1, i, i));
            Assert.InRange(memory.UsedBytes, 0, 18 * MiB + MiB / 2);
        }
    }

    [Fact]
    public void The_key_history_allocates_little_more_than_it_counts_whatever_the_sizes()
    {
        var history = new History();
        var values = new[] { new byte[130_000], new byte[10], new byte[300_000], new byte[12_000] };
        var before = GC.GetAllocatedBytesForCurrentThread();

        for (var i = 0; i < 200; i++) history.Add(i + 1, "k"u8, i, new KeyRecord(default, values[i % 4], default));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, history.Bytes * 21 / 20);
        for (var i = 0; i < 200; i++) Assert.Equal(values[i % 4].Length, history[i + 1].Before!.Value.Value.Length);
    }

    private static NodeSettings With(string settings) => NodeSettings.LoadOn(Machine, NodeSettings.Parse($$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:4051", "b@127.0.0.1:4052", "c@127.0.0.2:4051"]
          data = x
          {{settings}}
        }
        """));
}
