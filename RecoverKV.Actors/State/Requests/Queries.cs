using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R5: the read-only side of a <see cref="KeyValueState"/>. Not thread-safe.</summary>
/// <param name="state">The state.</param>
/// <param name="answerBytes">The approximate size limit of one response.</param>
internal sealed class Queries(KeyValueState state, int answerBytes)
{
    /// <summary>How many reads <see cref="Prefetch"/> prepares.</summary>
    public const int Prefetched = KeyValueState.PrefetchBatch;

    private const int ScanPageBytes = 1024 * 1024;

    /// <summary>R15: the cluster has other limits from now on.</summary>
    public void UseLimits(RequestLimits limits) => state.Limits = limits;

    /// <summary>What is wrong with a read, in one line; null if nothing is.</summary>
    public string? Check(Read read) => state.Check(read);

    /// <summary>What is wrong with a scan, in one line; null if nothing is.</summary>
    public string? Check(ScanRequest scan) => state.Check(scan);

    /// <summary>What is wrong with a watch, in one line; null if nothing is.</summary>
    public string? Check(WatchRequest watch) => state.Check(watch);

    /// <summary>Loads the keys of the first reads into the CPU cache.</summary>
    public void Prefetch(ReadOnlySpan<Read> reads) => state.Prefetch(reads);

    /// <summary>The last expected uid that must be applied before the read is linearizable.</summary>
    public Uid WaitsFor(Read read) => state.WaitsFor(read);

    /// <summary>The response to a read, with its age in milliseconds; 0 means linearizable.</summary>
    public ReadAnswer Answer(Principal principal, Read read, long age) =>
        state.RulesFor(principal).Check(read)?.To(read) ?? state.Answer(read, age);

    /// <summary>The next page of a scan.</summary>
    public ScanReply Answer(Principal principal, ScanRequest scan) =>
        state.RulesFor(principal).Check(scan)?.To<ScanReply>(scan)
        ?? state.Answer(scan, Math.Min(ScanPageBytes, answerBytes));
}
