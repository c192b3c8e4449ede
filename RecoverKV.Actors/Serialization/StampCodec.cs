using Google.Protobuf;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.State;
using Disk = RecoverKV.Actors.Schema.Disk;

namespace RecoverKV.Actors.Serialization;

/// <summary>Encodes and decodes the stamps of a row of the key history (journal.proto).</summary>
internal static class StampCodec
{
    public static byte[] Encode(StampRun[] runs)
    {
        var (m, users, previous) = (new Disk.Stamps(), new Dictionary<string, int>(), default(StampRun));
        foreach (var run in runs)
        {
            var (time, author, user, cause) = run.Stamp;
            if (user is not null && users.TryAdd(user, users.Count + 1)) m.Names.Add(user);
            m.First.Add(run.First - previous.First);
            m.Time.Add((int)(time - previous.Stamp.Time));
            m.Kind.Add((int)author << 4 | (int)cause);
            m.User.Add(user is null ? 0 : users[user]);
            m.Deleted.Add(0);
            previous = run;
        }

        return m.ToByteArray();
    }

    /// <exception cref="FormatException">The bytes are malformed.</exception>
    public static StampRun[] Decode(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.IsEmpty) return [];
        var m = Disk.Stamps.Parser.Parse(bytes);
        var count = m.First.Count;
        if ((m.Time.Count, m.Kind.Count, m.User.Count, m.Deleted.Count) != (count, count, count, count))
            throw Malformed();
        var (runs, first, time) = (new StampRun[count], 0L, 0u);
        for (var i = 0; i < count; i++)
        {
            (first, time) = (first + m.First[i], time + (uint)m.Time[i]);
            if (m.First[i] <= 0 || first <= 0 || (uint)m.User[i] > m.Names.Count) throw Malformed();
            var (author, cause) = (Known((StampAuthor)(m.Kind[i] >> 4)), Known((StampCause)(m.Kind[i] & 15)));
            var user = m.User[i] == 0 ? null : m.Names[m.User[i] - 1];
            runs[i] = new StampRun(first, new RevisionStamp(time, author, user, cause));
        }

        return runs;
    }

    private static T Known<T>(T value) where T : struct, Enum => Enum.IsDefined(value) ? value : default;

    private static FormatException Malformed() => new("the stamps of the key history are malformed");
}
