using System.Text;
using Google.Protobuf;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Simulation;

namespace RecoverKV.Fuzz;

/// <summary>The names of an archive's objects, and their contents up to the end of a replay.</summary>
internal static class ArchiveTargets
{
    // Most mutations of a whole object only break a length, so its inner records are targets too.
    public static IEnumerable<Target> All =>
    [
        new("archive names", Listing, Plan, _ => false)
        {
            Words = [.. new[] { "-", "\n", "0", $"{long.MaxValue}", "253402300800000" }.Select(Encoding.UTF8.GetBytes)],
        },
        Contents("manifest", _ => Valid.Manifest, bytes => Valid with { Manifest = bytes }),
        Contents("part", _ => Inside(Valid.Part).ToArray(), bytes => Valid with { Part = Field(1, bytes) }),
        RecordOfPart("key", 1),
        RowOfKeys(),
        RecordOfPart("session", 2),
        RecordOfPart("totals", 4),
        RecordOfPart("history", 6),
        RecordOfPart("role", 7),
        Contents("segment", _ => Valid.Segment, bytes => Valid with { Segment = bytes }),
        Contents("entry", Entry, bytes => Valid with { Segment = SmallArchive.SegmentOf(bytes) }),
        Marks(),
    ];

    private static SmallArchive Valid => SmallArchive.Valid;

    private static Target Contents(string name, Func<Prng, byte[]> valid, Func<byte[], SmallArchive> archive) =>
        new($"archive {name}", valid, bytes => archive(bytes).Restore(), e => e is BadObjectException)
        {
            // The first pages of a state's tables. An input is also sealed, applied and encoded again.
            Fixed = 2 * 1024 * 1024,
            PerByte = 256,
        };

    // The input replaces the first record with this field number.
    private static Target RecordOfPart(string name, int field)
    {
        List<(int Field, byte[] Bytes)> records = [];
        for (var reader = new WireReader(Inside(Valid.Part)); reader.Next() is var next and not 0;)
            records.Add((next, reader.Bytes().ToArray()));
        var at = records.FindIndex(record => record.Field == field);
        return Contents(name, _ => records[at].Bytes, bytes => Valid with
        {
            Part = Field(1, [.. records.SelectMany((old, i) => Field(old.Field, i == at ? bytes : old.Bytes))]),
        });
    }

    // The input replaces the single keys, which only the snapshots of earlier releases have.
    private static Target RowOfKeys()
    {
        var chunk = StateCodec.DecodeChunk(Valid.Part);
        var (row, length) = (new byte[Valid.Part.Length + chunk.Part.Keys.Count * KeyBlock.MaxNumbers], 0);
        foreach (var key in chunk.Part.Keys)
            length += KeyBlock.Write(row.AsSpan(length), key.Key.Span, key.Value.Span, key.Fields);
        chunk.Part.Keys.Clear();
        var rest = Inside(StateCodec.Encode(chunk)).ToArray();
        return Contents("row of keys", _ => row[..length], bytes => Valid with
        {
            Part = Field(1, [.. Field(Actors.Schema.Peer.StateChunk.RowsFieldNumber, bytes), .. rest]),
        });
    }

    private static Target Marks()
    {
        var segment = Segment.Parser.ParseFrom(Valid.Segment);
        var unmarked = SmallArchive.SegmentOf(segment.Requests().Single().Span);
        return Contents(
            "mark",
            _ => segment.Marks[0].ToByteArray(),
            bytes => Valid with { Segment = [.. unmarked, .. Field(Segment.MarksFieldNumber, bytes)] });
    }

    private static byte[] Entry(Prng random)
    {
        while (true)
        {
            var any = (WriteRequest)new Arbitrary(random).Of(typeof(WriteRequest));
            var request = WriteRequestCodec.Create(SmallArchive.Session, 9, 0, any.Operations, command: any.Command);
            if (request.Command is EndLeases or AdvanceLeaseClock
                || Actors.State.RequestLimits.None.Check(request) is null)
                return request.Encoded.ToArray();
        }
    }

    private static byte[] Field(int number, byte[] content)
    {
        var writer = new WireWriter(content.Length + 16);
        writer.AlwaysBytes(number, content);
        return writer.ToArray();
    }

    private static ReadOnlyMemory<byte> Inside(byte[] field)
    {
        var reader = new WireReader(field);
        reader.Next();
        return reader.Bytes();
    }

    private static byte[] Listing(Prng random) =>
        Encoding.UTF8.GetBytes(string.Concat(Enumerable.Range(0, 6).Select(_ => Name(random) + "\n")));

    private static string Name(Prng random)
    {
        var end = new Point(random.Chance(0.1) ? long.MaxValue : random.Between(3, 12), 1, random.Below(9000));
        var (snapshot, segment) = (new SnapshotName(end, random.Guid()), new SegmentName(end.Uid - 2, end));
        return Path.GetFileName(random.OneOf(snapshot.Path, snapshot.PartPath(0), segment.Path, segment.Path));
    }

    private static void Plan(byte[] listing)
    {
        var names = Encoding.UTF8.GetString(listing).Split('\n', StringSplitOptions.RemoveEmptyEntries).Distinct()
            .Where(name => SnapshotName.OfPart(name) is null).ToList();
        var snapshots = names.Select(name => SnapshotName.Parse(name, default, 0)).OfType<SnapshotName>();
        var inventory = new Inventory(
            [.. snapshots.OrderBy(name => name.End.Uid)],
            names.Select(name => SegmentName.Parse(name, 0)).OfType<SegmentName>());
        foreach (var hole in inventory.Holes()) _ = $"{hole}: {inventory.DescribeGap(hole.After)}";
        foreach (var chain in inventory.Ranges())
        {
            var end = chain.Start;
            foreach (var segment in chain.Segments)
            {
                if (segment.First - 1 > end.Uid || segment.End.Uid <= end.Uid)
                    throw new InvalidDataException($"{segment.Path} does not continue {end}.");
                end = segment.End;
            }
        }
    }
}
