using CsCheck;
using Xunit.Sdk;

namespace RecoverKV.Specs;

/// <summary>
/// Runs property-based specs. All cases of a sample come from one seed, which is fixed unless <c>CsCheck_Seed</c>
/// is set. A failure is shrunk, and reports the value of <c>CsCheck_Seed</c> that repeats it.
/// </summary>
/// <remarks>
/// CsCheck's own <c>Sample</c> applies a seed to the first case only, and draws the others from unseeded generators on
/// several threads. The methods here hide CsCheck's, because the compiler searches the enclosing namespace first.
/// <see cref="SamplingSpec"/> fails if a call still binds to CsCheck; add the missing overload here.
/// </remarks>
internal static class Sampling
{
    private static readonly string FixedSeed = new PCG(1, 0x9e3779b97f4a7c15).ToString();

    /// <summary>The seed of a sample's first case.</summary>
    public static string NextSeed() => Check.Seed ?? FixedSeed;

    /// <summary>An arbitrary value, the same in every run.</summary>
    public static T Single<T>(this Gen<T> gen) => gen.Generate(PCG.Parse(FixedSeed), null, out _);

    /// <summary>Checks <paramref name="iter"/> cases in turn, by default 100 or <c>CsCheck_Iter</c>.</summary>
    public static async Task SampleAsync<T>(
        this Gen<T> gen, Func<T, Task> assert, long? iter = null, string? seed = null)
    {
        var random = PCG.Parse(seed ?? NextSeed());
        (ulong State, Size? Size, T? Case, Exception Cause)? smallest = null;
        for (var left = iter ?? Check.Iter; left > 0; left--)
        {
            var (state, size, value) = (random.State, default(Size), default(T));
            try
            {
                // After a failure, the remaining iterations shrink it: only smaller cases are checked.
                value = gen.Generate(random, smallest?.Size, out size);
                if (smallest?.Size is not { } limit || Size.IsLessThan(size, limit))
                    await assert(value).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                smallest = (state, size, value, e);
            }
        }

        if (smallest is not { } failure) return;
        var shown = Check.Print(failure.Case);
        throw new XunitException(
            $"Set CsCheck_Seed={random.ToString(failure.State)} to repeat this case: "
            + (shown.Length > 5000 ? $"{shown[..5000]} ..." : shown),
            failure.Cause);
    }

    // Nothing is awaited, so the task is complete when it is returned.
    public static void Sample<T>(this Gen<T> gen, Action<T> assert, long? iter = null, string? seed = null) =>
        gen.SampleAsync(
            value =>
            {
                assert(value);
                return Task.CompletedTask;
            },
            iter, seed).GetAwaiter().GetResult();

    public static void Sample<T>(this Gen<T> gen, Func<T, bool> holds, long? iter = null) =>
        gen.Sample(value => Assert.True(holds(value)), iter);

    public static void Sample<T1, T2>(this Gen<(T1, T2)> gen, Action<T1, T2> assert, long? iter = null) =>
        gen.Sample(t => assert(t.Item1, t.Item2), iter);

    public static void Sample<T1, T2, T3>(this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> assert, long? iter = null) =>
        gen.Sample(t => assert(t.Item1, t.Item2, t.Item3), iter);

    public static void Sample<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Action<T1, T2, T3, T4> assert, long? iter = null) =>
        gen.Sample(t => assert(t.Item1, t.Item2, t.Item3, t.Item4), iter);

    public static void Sample<T1, T2, T3, T4, T5>(
        this Gen<(T1, T2, T3, T4, T5)> gen, Action<T1, T2, T3, T4, T5> assert, long? iter = null) =>
        gen.Sample(t => assert(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5), iter);
}
