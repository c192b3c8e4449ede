using System.Collections;
using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace RecoverKV.Testing;

/// <summary>Waits for a state that the system under test reaches by itself.</summary>
public static class Poll
{
    /// <summary>The default limit. It only ends a spec that hangs, so it is far above what a busy machine
    /// needs.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    /// <summary>Reads until the value meets a condition, and returns it. An HTTP port may be closed
    /// meanwhile.</summary>
    public static async Task<T> UntilAsync<T>(
        Func<Task<T>> read, Func<T, bool> condition, TimeSpan? within = null,
        [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        object? last = null;
        if (await TryUntilAsync(IsMetAsync, within)) return (T)last!;
        if (last is ICollection items) last = string.Join('\n', items.Cast<object>());
        throw new TimeoutException($"{TimedOut(what, within)}\nThe last value was: {last}");

        async Task<bool> IsMetAsync()
        {
            try
            {
                var value = await read();
                last = value;
                return condition(value);
            }
            catch (HttpRequestException e)
            {
                last = e.Message;
                return false;
            }
        }
    }

    /// <summary>Waits until a condition holds. Any exception of the condition ends the wait.</summary>
    public static async Task UntilAsync(
        Func<Task<bool>> condition, TimeSpan? within = null,
        [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        if (!await TryUntilAsync(condition, within)) throw new TimeoutException(TimedOut(what, within));
    }

    /// <summary>Waits until a condition holds. Any exception of the condition ends the wait.</summary>
    public static Task UntilAsync(
        Func<bool> condition, TimeSpan? within = null,
        [CallerArgumentExpression(nameof(condition))] string what = "") =>
        UntilAsync(() => Task.FromResult(condition()), within, what);

    /// <summary>Returns false on a timeout, for a caller that reports the failure itself.</summary>
    public static Task<bool> TryUntilAsync(Func<bool> condition, TimeSpan? within = null) =>
        TryUntilAsync(() => Task.FromResult(condition()), within);

    /// <summary>Returns false on a timeout, for a caller that reports the failure itself.</summary>
    public static async Task<bool> TryUntilAsync(Func<Task<bool>> condition, TimeSpan? within = null)
    {
        var clock = Stopwatch.StartNew();
        while (!await condition())
        {
            if (clock.Elapsed > (within ?? Limit)) return false;
            // A short wait ends promptly, and a long one leaves the CPU to what it waits for.
            await Task.Delay((int)Math.Clamp(clock.ElapsedMilliseconds / 4, 5, 50));
        }

        return true;
    }

    private static string TimedOut(string what, TimeSpan? within) =>
        $"Timed out after {(within ?? Limit).TotalSeconds} s while waiting for: {what}";
}
