using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>Waits for a state that is sure to come.</summary>
internal static class Eventually
{
    public static Task TrueAsync(string what, Func<bool> condition) =>
        TrueAsync(what, () => Task.FromResult(condition()));

    public static async Task TrueAsync(string what, Func<Task<bool>> condition)
    {
        for (var deadline = new Deadline(); !await condition(); await Task.Delay(20))
            Assert.False(deadline.IsOver, $"Timed out while waiting until {what}.");
    }
}
