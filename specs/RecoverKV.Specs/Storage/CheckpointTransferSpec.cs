using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Storage;

/// <summary>R10: a checkpoint goes from file to file in parts, whatever their size, and whichever process ends in
/// between.</summary>
public sealed class CheckpointTransferSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly KeyValueState _state = new();
    private CheckpointHead _head;

    public CheckpointTransferSpec()
    {
        for (var session = 1; session <= 3; session++)
            _state.Apply(U(session), WriteRequestCodec.Create(0, session, 0, []));
        for (var i = 1; i <= 200; i++)
            _state.Apply(
                _state.Applied.Next, Ask(1 + i % 2, i, Put($"k{i % 70}", new string('v', i)), Put("empty", "")));
        _head = SavedState.Write(Store, _state);
    }

    private string Store => _folder.File(CheckpointFile.Name);

    private string Incoming => _folder.File("other" + CheckpointFile.Incoming);

    public void Dispose() => _folder.Dispose();

    private List<StateChunk> Chunks(long bytes, StateCursor? after = null)
    {
        using var file = CheckpointFile.Open(Store);
        return [.. file.Chunks(after, bytes)];
    }

    private IncomingCheckpoint Begin()
    {
        File.Delete(Incoming);
        return new IncomingCheckpoint(CheckpointBuilder.Create(Incoming, _head.Base.Applied), null);
    }

    private void Add(IncomingCheckpoint file, IEnumerable<StateChunk> chunks)
    {
        foreach (var chunk in chunks) file.Add(new CheckpointWriter.Take(_head.Base.Applied, false, chunk, true));
    }

    // Continues as a restarted replica does. Returns the number of keys that it did not need again.
    private long AssertResumes()
    {
        var progress = IncomingCheckpoint.Progress(Incoming);
        using (var file = progress is null ? Begin() : new IncomingCheckpoint(CheckpointBuilder.Resume(Incoming), null))
        {
            Assert.Equal(_head.Base.Applied, progress?.At ?? _head.Base.Applied);
            Add(file, Chunks(20_000, progress?.After));
            file.Finish(_head);
        }

        AssertWhole();
        return progress?.Keys ?? 0;
    }

    private void AssertWhole()
    {
        var state = SavedState.Load(Incoming);
        Assert.Equal((_state.Applied, _state.Totals), (state.Applied, state.Totals));
        Assert.Equal(_state.Sessions.All.Select(s => s.Id), state.Sessions.All.Select(s => s.Id));
        var retry = Ask(1, 200, Put("k60", new string('v', 200)), Put("empty", ""));
        Assert.Equal(Protocol.Text.Of(_state.Sessions.Find(retry)), Protocol.Text.Of(state.Sessions.Find(retry)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(700)]
    [InlineData(20_000)]
    [InlineData(10_000_000)]
    public void Parts_of_any_size_make_the_whole_also_if_the_last_one_comes_twice(long bytes)
    {
        var chunks = Chunks(bytes);
        using (var file = Begin())
        {
            Add(file, [.. chunks, chunks[^1]]);
            file.Finish(_head with { Replica = "replica-n2" });
        }

        AssertWhole();
        Assert.Equal("replica-n2", CheckpointFile.HeadOf(Incoming)!.Replica);
    }

    [Theory]
    [InlineData(1, 37)]
    [InlineData(2000, 1)]
    public void A_transfer_resumes_after_any_part(long bytes, int step)
    {
        var chunks = Chunks(bytes);
        for (var count = chunks.Count; count >= 0; count -= step)
        {
            using (var file = Begin()) Add(file, chunks[..count]);

            Assert.Equal(chunks[..count].Sum(chunk => chunk.Part.KeyCount), AssertResumes());
        }
    }

    [Theory]
    [InlineData("torn")]
    [InlineData("zeros")]
    [InlineData("damaged")]
    public void A_transfer_resumes_before_the_first_part_that_a_crash_has_spoilt(string fault)
    {
        var (chunks, ends) = (Chunks(3000), new List<int>());
        using (var file = Begin())
        {
            ends.Add((int)new FileInfo(Incoming).Length);
            foreach (var chunk in chunks)
            {
                Add(file, [chunk]);
                ends.Add((int)new FileInfo(Incoming).Length);
            }
        }

        var whole = File.ReadAllBytes(Incoming);
        foreach (var intact in Enumerable.Range(0, chunks.Count).Where(i => ends[i + 1] > ends[i]))
        {
            // In the length of a part, in its kind, in its checksum and in its body.
            foreach (var at in new[] { 0, 3, 4, 9, PartFormat.HeaderBytes + 1 }.Select(i => ends[intact] + i))
            {
                var bytes = fault == "torn" ? whole[..at] : [.. whole];
                if (fault == "zeros") bytes.AsSpan(at).Clear();
                if (fault == "damaged") bytes[at] ^= 0x81;
                File.WriteAllBytes(Incoming, bytes);

                Assert.Equal(chunks[..intact].Sum(chunk => chunk.Part.KeyCount), AssertResumes());
            }
        }
    }

    [Fact]
    public void A_complete_file_that_did_not_get_its_name_is_resumed_at_its_end()
    {
        using (var file = Begin())
        {
            Add(file, Chunks(2000));
            file.Finish(_head);
        }

        Assert.Equal(_state.Count, AssertResumes());
    }

    [Fact]
    public void A_file_that_is_no_transfer_of_this_format_is_not_resumed()
    {
        var earlier = Path.Combine(Repository.Root, "specs/RecoverKV.Specs/Storage/store-v5.db");
        foreach (var bytes in new[] { [], PartFormat.Preamble.ToArray(), File.ReadAllBytes(earlier) })
        {
            File.WriteAllBytes(Incoming, bytes);
            Assert.Throws<FormatException>(() => IncomingCheckpoint.Progress(Incoming));
        }
    }

    [Fact]
    public void A_resumed_file_refuses_the_parts_of_another_uid()
    {
        var chunks = Chunks(2000);
        using (var file = Begin()) Add(file, chunks[..1]);
        using var resumed = new IncomingCheckpoint(CheckpointBuilder.Resume(Incoming), null);

        Assert.Throws<FormatException>(
            () => resumed.Add(new CheckpointWriter.Take(_head.Base.Applied.Next, false, chunks[1])));
    }

    /// <summary>The settings allow keys of 64 KiB.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(3000)]
    [InlineData(100_000)]
    public void Keys_and_values_of_any_length_are_found_from_any_cursor(int longest)
    {
        var (random, keys) = (new Random(longest), new List<string>());
        for (var i = 1; i <= 100; i++)
        {
            keys.Add(new string('x', i % 10 == 0 ? 65_533 : random.Next(5000)) + $"{i:D3}");
            _state.Apply(_state.Applied.Next, Write(3, i, Put(keys[^1], new string('v', random.Next(longest)))));
        }

        keys.Sort(StringComparer.Ordinal);
        File.Delete(Store);
        _head = SavedState.Write(Store, _state);

        using var file = CheckpointFile.Open(Store);
        foreach (var (i, key) in keys.Index())
        {
            Assert.Equal(keys.Skip(i + 1).Take(2), FirstAfter(key));
            Assert.Equal(keys.Skip(i).Take(2), FirstAfter(key[..^1] + (char)(key[^1] - 1) + "z"));
        }

        AssertResumes();

        IEnumerable<string> FirstAfter(string key) =>
            file.Keys(Encoding.ASCII.GetBytes(key)).Take(2).Select(record => Encoding.ASCII.GetString(record.Key.Span));
    }

    [Theory]
    [InlineData((int)StateKind.Keys)]
    [InlineData((int)StateKind.History)]
    [InlineData((int)StateKind.Sessions)]
    public void A_record_that_is_damaged_is_not_passed_on(int kind)
    {
        var bytes = File.ReadAllBytes(Store);
        using (var file = PartFile.OpenIfCurrent(Store)!)
        {
            var part = file.PartsOf((StateKind)kind)[^1];
            bytes[part.Offset + part.Length - 1] ^= 1;
        }

        File.WriteAllBytes(Store, bytes);

        Assert.Throws<FormatException>(() => Chunks(long.MaxValue));
    }

    [Fact]
    public void Totals_differ_by_any_of_their_numbers_but_the_revision()
    {
        var totals = new StateTotals(9, 1, 2, 3, 4);
        Assert.Null(totals.Differs(totals with { Revision = 0 }));
        Assert.NotNull(totals.Differs(totals with { Keys = 0 }));
        Assert.NotNull(totals.Differs(totals with { Digest = 0 }));
        Assert.NotNull(totals.Differs(totals with { Sessions = 0 }));
        Assert.NotNull(totals.Differs(totals with { SessionBytes = 0 }));
    }
}
