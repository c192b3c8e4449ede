using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>Makes the matching syncs of <see cref="FileSync"/> fail until it is disposed.</summary>
internal sealed class FailingSyncs : IDisposable
{
    public const int IoError = 5;
    private int _failures;

    /// <param name="matches">Selects the syncs.</param>
    /// <param name="error">The error number.</param>
    /// <param name="skip">This many matching syncs succeed first.</param>
    /// <param name="times">This many fail.</param>
    public FailingSyncs(
        Func<FileSync.Call, string, bool> matches, int error = IoError, int skip = 0, int times = int.MaxValue) =>
        FileSync.InjectedError = (call, path) =>
        {
            if (!matches(call, path) || skip-- > 0 || Failures >= times) return 0;
            Interlocked.Increment(ref _failures);
            return error;
        };

    public int Failures => Volatile.Read(ref _failures);

    /// <summary>Runs an operation once for each sync below a directory, with only that sync failing, and finally
    /// without a failure. The operation must throw exactly when a sync has failed.</summary>
    /// <param name="directory">Other paths are not affected.</param>
    /// <param name="operation">Receives a new, empty directory.</param>
    /// <returns>The number of syncs.</returns>
    public static int FailEachInTurn(string directory, Action<string> operation)
    {
        for (var skip = 0; ; skip++)
        {
            var own = Directory.CreateDirectory(Path.Combine(directory, $"run{skip}")).FullName;
            using var failing = new FailingSyncs(
                (_, path) => path.StartsWith(own, StringComparison.Ordinal), skip: skip, times: 1);
            var failure = Record.Exception(() => operation(own));
            if (failing.Failures == 0)
            {
                Assert.Null(failure);
                return skip;
            }

            Assert.True(failure is not null, $"the failure of sync {skip + 1} was ignored");
            Assert.Contains("cannot be synced", failure.Message, StringComparison.Ordinal);
        }
    }

    public void Dispose() => FileSync.InjectedError = null;
}
