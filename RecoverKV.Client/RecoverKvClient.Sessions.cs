using RecoverKV.Client.Writes;

namespace RecoverKV.Client;

// Where all writes enter the pipeline. The actor API's users may number theirs in sessions of their own (R9).
public sealed partial class RecoverKvClient : IWriter
{
    internal RecoverKvClientOptions Options => _options;

    /// <inheritdoc cref="IWriter.ClusterId"/>
    internal Guid ClusterId => View.Cluster;

    Guid IWriter.ClusterId => ClusterId;

    Task<WriteResult> IWriter.WriteAsync(Write write, CancellationToken cancellation) => write.Operations is []
        ? SubmitAsync(write, Deadline, cancellation)
        : _telemetry.Start(write.Operations).Track(SubmitAsync(write, Deadline, cancellation));

    private Task<WriteResult> SubmitAsync(
        Write write, long deadline, CancellationToken cancellation,
        Func<WriteResult, Task<WriteResult>>? fillPrevious = null) =>
        write.Broken(View, _options.Delegation?.Principal, out var bytes) is { } broken
            ? Task.FromException<WriteResult>(Refuse(broken))
            : ForCaller(_core.Writes.Submit(
                write.Operations, write.ReturnPrevious, bytes, deadline, cancellation, Localize(write.Command),
                fillPrevious, write.Number));
}
