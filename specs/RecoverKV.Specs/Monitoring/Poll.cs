namespace RecoverKV.Specs.Monitoring;

/// <summary>Waits for a state that a node reaches by itself.</summary>
internal static class Poll
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    /// <summary>Reads until the value meets a condition, and returns it. A port may be closed meanwhile.</summary>
    public static async Task<T> UntilAsync<T>(Func<Task<T>> read, Func<T, bool> condition, TimeSpan? within = null)
    {
        using var limit = new CancellationTokenSource(within ?? Limit);
        while (true)
        {
            object? last;
            try
            {
                var value = await read();
                if (condition(value)) return value;
                last = value is Scrape scrape ? scrape.Text : value;
            }
            catch (HttpRequestException e)
            {
                last = e.Message;
            }

            Assert.False(limit.IsCancellationRequested, $"The last value was: {last}");
            await Task.Delay(50);
        }
    }
}
