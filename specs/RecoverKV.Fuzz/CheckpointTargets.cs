using System.Runtime.ExceptionServices;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Schema.Checkpoint;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Fuzz;

/// <summary>The readers of format 7. One target mutates the whole file. The others mutate the index or the body of one
/// part, and recompute the checksums and totals that would keep the damage from the decoders.</summary>
internal static class CheckpointTargets
{
    private static readonly StateKind[] Kinds = Enum.GetValues<StateKind>();

    private static readonly (BackupInfo Info, byte[][] Bodies) Sample = MakeSample();

    public static IEnumerable<Target> All
    {
        get
        {
            var (parts, end) = Layout(Sample.Info, Sample.Bodies);
            yield return Of("file", [.. parts, .. end], Read);
            yield return Of("index", end[PartFormat.HeaderBytes..^PartFormat.TrailerBytes], index => Read(
            [
                .. parts, .. PartFormat.HeaderOf(PartFormat.IndexKind, index), .. index,
                .. end[^PartFormat.TrailerBytes..],
            ]));
            foreach (var kind in Kinds)
                yield return Of($"part of {kind}", Sample.Bodies[(int)kind], body => ReadWith(kind, body));
        }
    }

    private static Target Of(string name, byte[] valid, Action<byte[]> read) =>
        new($"checkpoint {name}", _ => valid, read, e => e is FormatException or BadBackupException)
        {
            MaxLength = 80 * 1024,
            Fixed = 2 * 1024 * 1024,
            // A part is decoded once for its totals, once by each of three readers, and once for each of its chunks.
            PerByte = (4 + 2 * 4) * 96,
        };

    private static void ReadWith(StateKind kind, byte[] body)
    {
        byte[][] bodies = [.. Kinds.Select(each => each == kind ? body : Sample.Bodies[(int)each])];
        var (parts, end) = Layout(Sample.Info with { Totals = TotalsOf(bodies) }, bodies);
        Read([.. parts, .. end]);
    }

    private static StateTotals TotalsOf(byte[][] bodies)
    {
        var (totals, sample) = (new PartTotals(), Sample.Info.Totals);
        try
        {
            foreach (var kind in Kinds) totals.Add(PartFormat.Decode(kind, bodies[(int)kind]));
            return totals.Sum with { Revision = sample.Revision, Compacted = sample.Compacted };
        }
        catch (FormatException)
        {
            return sample;
        }
    }

    // Every reader gets the file, also after another one has refused it.
    private static void Read(byte[] bytes)
    {
        var (path, refusal) = (Path.GetTempFileName(), (Exception?)null);
        try
        {
            File.WriteAllBytes(path, bytes);
            Try(file => file.Load(new KeyValueState()));
            Try(file => file.Sum());
            Try(file => CountChunks(file, inRows: true));
            Try(file => CountChunks(file, inRows: false));
            Backup.Verify(path);
        }
        finally
        {
            File.Delete(path);
        }

        if (refusal is not null) ExceptionDispatchInfo.Throw(refusal);

        void Try(Action<CheckpointFile> read)
        {
            try
            {
                using var file = CheckpointFile.Open(path);
                read(file);
            }
            // A file without the preamble is taken for an earlier format.
            catch (Exception e) when (e is FormatException
                || (e is SqliteException && !bytes.AsSpan().StartsWith(PartFormat.Preamble.Span)))
            {
                refusal = e as FormatException;
            }
        }

        // Each chunk decodes its part again, so their size grows with the file.
        void CountChunks(CheckpointFile file, bool inRows)
        {
            if (file.Chunks(null, bytes.Length / 4, inRows).Skip(1000).Any())
                throw new InvalidOperationException("the chunks do not end");
        }
    }

    private static (byte[] Parts, byte[] End) Layout(BackupInfo info, byte[][] bodies)
    {
        List<byte> parts = [.. PartFormat.Preamble.Span];
        List<PartEntry> index = [];
        foreach (var kind in Kinds)
        {
            var body = bodies[(int)kind];
            index.Add(new() { Kind = (int)kind, Offset = parts.Count, Length = PartFormat.HeaderBytes + body.Length });
            parts.AddRange([.. PartFormat.HeaderOf(kind, body), .. body]);
        }

        return ([.. parts], PartFormat.EndOf(Backup.HeadOf(info), index, parts.Count));
    }

    // A state with one part of each kind.
    private static (BackupInfo, byte[][]) MakeSample()
    {
        var state = new KeyValueState();
        Command?[] commands =
        [
            null, null, new GrantLease(7, 5000), new GrantLease(8, 9000), Put("a"), Put("b", lease: 7), Put("a"),
            Put("c"), new Transaction([], [new TransactionOperation.Delete(KeyRange.Only("c"))], []), Put("d"),
            new ChangeAccess(AccessAction.AddRole) { Role = "app" },
            new ChangeAccess(AccessAction.GrantPermission)
            {
                Role = "app", Permission = new Permission(PermissionType.Read, KeyRange.Prefix("a")),
            },
            new ChangeAccess(AccessAction.AddUser) { User = "ann" },
            new ChangeAccess(AccessAction.GrantRole) { User = "ann", Role = "app" },
        ];
        foreach (var command in commands)
        {
            var number = state.Applied.Next.Value;
            var request = WriteRequestCodec.Create(command is null ? 0 : 1, number, 0, [], command: command);
            state.Apply(state.Applied.Next, WriteRequestCodec.Stamp(request, Principal.Node).At((uint)number));
        }

        var info = new BackupInfo(Guid.AllBitsSet, state.Applied, state.Totals, 8 << 20);
        var path = Path.GetTempFileName();
        File.Delete(path);
        using (var builder = CheckpointBuilder.Create(path))
        {
            for (var capture = state.Capture(); capture.Next(100, 1 << 20) is { } part;) builder.AddCaptured(part);
            builder.Finish(Backup.HeadOf(info));
        }

        var bytes = File.ReadAllBytes(path);
        PartEntry[] parts;
        using (var file = (PartFile)CheckpointFile.Open(path)) parts = [.. Kinds.Select(k => file.PartsOf(k).Single())];
        File.Delete(path);
        return (info, [.. parts.Select(p => bytes[(int)p.Offset..][PartFormat.HeaderBytes..p.Length])]);

        static Transaction Put(string key, long lease = 0) =>
            new([], [new TransactionOperation.Put(key, "value"u8.ToArray(), lease)], []);
    }
}
