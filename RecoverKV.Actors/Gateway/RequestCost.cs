using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>What a request is charged in a key space: one unit, plus one for each 4 KiB that it writes or returns, plus
/// one for each 100 keys that it returns.</summary>
/// <param name="Units">The part that is known in advance.</param>
/// <param name="Bytes">About the memory that it takes while it waits.</param>
/// <param name="IsWrite">Whether it goes to the sequencer.</param>
internal readonly record struct RequestCost(double Units, long Bytes, bool IsWrite = false)
{
    private const double BytesPerUnit = 4096, KeysPerUnit = 100;
    private const int Overhead = 200;

    /// <summary>Null for what is exempt: keep-alives, revocations, compaction, watches and probes.</summary>
    public static RequestCost? Of(object request)
    {
        switch (request)
        {
            case WriteBatch(var writes, _) when !writes.All(IsExempt):
                var bytes = writes.Sum(write => (long)write.Encoded.Length);
                return new RequestCost(writes.Count + bytes / BytesPerUnit, bytes + Overhead * writes.Count, true);
            case ReadBatch { Reads: var reads }:
                return new RequestCost(
                    reads.Count, Overhead + reads.Sum(read => read.Keys.Sum(key => (long)key.Bytes.Length + Overhead)));
            case ScanRequest { Range: var range } scan:
                return new RequestCost(1, Overhead + scan.Cursor.Length + range.From.Length + (range.To?.Length ?? 0));
            default:
                return null;
        }
    }

    /// <summary>The units of a response.</summary>
    public static double OfResponse(long keys, long bytes) => keys / KeysPerUnit + bytes / BytesPerUnit;

    public static bool IsExempt(WriteRequest write) => write.Command is RevokeLease or Compact;
}
