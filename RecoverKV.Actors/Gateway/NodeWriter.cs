using System.Diagnostics;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Writes;

namespace RecoverKV.Actors.Gateway;

/// <summary>Makes the writes and lease requests of a principal through the <see cref="Forwarding"/> of this node's
/// replica. It has no state, and fails with the exceptions of the client library. Thread-safe.</summary>
/// <param name="Node">Gives the latest run of the node; null before the first.</param>
/// <param name="Principal">Whose rights apply.</param>
/// <param name="Promise">What the front needs of its writes.</param>
internal sealed record NodeWriter(
    Func<RecoverKvNode?> Node, Principal Principal, WritePromise Promise = WritePromise.None) : IWriter
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    public Guid ClusterId => Node()?.Cluster ?? Guid.Empty;

    /// <summary>Whether the replica takes calls. Otherwise they wait, but ordered ones fail, because they would lose
    /// their order.</summary>
    public bool IsReady => Node() is { View.Epoch: > 0, Progress.Inbox.IsClosed: false };

    public static void Complete(Effect.CallEnded ended) => ((Call)ended.Call).TrySetResult(
        ended is { Call: WriteCall { Result: { } memory }, Answer: { } answer }
            ? ended with { Answer = memory.Fit(answer) }
            : ended);

    public async Task<WriteResult> WriteAsync(Write write, CancellationToken cancellation)
    {
        var ended = await RunAsync((view, left) =>
        {
            if (write.Broken(view, Principal, out var bytes) is { } broken) throw broken;
            if (write.Number is { Session: not 0 } own && own.Cluster != ClusterId)
                throw WriteFailures.OtherCluster();
            return new WriteCall(write, bytes, Promise, Principal, left);
        }, cancellation).ConfigureAwait(false);
        if (ended?.Answer is not { } answer)
            throw WriteFailures.Unanswered(ended is { MayBeApplied: true }, $"{FailureOf(ended)}.");
        if (answer.Status == WriteStatus.SessionUnknown && !ended.MayBeApplied) throw WriteFailures.UnknownSession();
        if (answer.Status is not (WriteStatus.Done or WriteStatus.ConditionFailed)) throw WriteFailures.Of(answer);
        return new WriteResult(
            answer.Status == WriteStatus.Done, answer.Uid, answer.Previous, answer.PreviousOmitted, answer.Revision)
        {
            Transaction = answer.Transaction,
        };
    }

    public Task<WriteResult> ExecuteAsync(Command command, CancellationToken cancellation) =>
        WriteAsync(new Write(command), cancellation);

    public async Task<LeaseState?> KeepAliveAsync(long id, CancellationToken cancellationToken) =>
        await AskAsync(LeaseQuestion.KeepAlive, id, cancellationToken).ConfigureAwait(false) is [var lease]
            ? lease
            : null;

    /// <summary>Asks about leases, and returns those that exist. It fails soon after the time of an election, so that
    /// the client can still renew its lease through another node.</summary>
    public async Task<LeaseState[]> AskAsync(LeaseQuestion question, long lease, CancellationToken cancellation)
    {
        var ended = await RunAsync(
            (_, left) => new QuestionCall(question, lease, Principal, Times.Min(left, Node()!.Progress.Patience)),
            cancellation).ConfigureAwait(false);
        return ended?.Leases switch
        {
            null => throw new NotDoneException($"The request failed: {FailureOf(ended)}."),
            { Status: ReadStatus.Done } reply => [.. reply.Leases.Where(state => state.TimeToLive > 0)],
            var refusal => throw Refusals.ExceptionOf(refusal.Error, "The request failed", refusal.Text),
        };
    }

    private static string FailureOf(Effect.CallEnded? ended) =>
        ended?.Failure?.TrimEnd('.') ?? "this node is starting, or has not joined a cluster yet";

    // A call waits for a replica that is starting. Null if none has taken it in time.
    private async ValueTask<Effect.CallEnded?> RunAsync(
        Func<ClusterView, TimeSpan, Call> create, CancellationToken cancellation)
    {
        var begun = Stopwatch.GetTimestamp();
        for (var left = Timeout; left > TimeSpan.Zero; left = Timeout - Stopwatch.GetElapsedTime(begun))
        {
            cancellation.ThrowIfCancellationRequested();
            if (Node() is { View: { Epoch: > 0 } view, Progress: { Inbox: { } inbox } progress })
            {
                var call = create(view, left);
                using var registration = cancellation.UnsafeRegister(
                    static (call, token) => ((Call)call!).TrySetCanceled(token), call);
                var ended = inbox.TryAdd(call)
                    ? await call.Task.ConfigureAwait(false)
                    : new Effect.CallEnded(call) { Failure = FrontInbox.Stopped };
                if (ended is not { Failure: FrontInbox.Stopped, MayBeApplied: false } || progress.HasLeft) return ended;
            }

            if (Promise == WritePromise.InOrder) break;
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }

        return null;
    }

    // The replica's executor must not run the caller's code.
    private abstract class Call(Principal principal, TimeSpan timeout)
        : TaskCompletionSource<Effect.CallEnded>(TaskCreationOptions.RunContinuationsAsynchronously), IFrontCall
    {
        public Principal Principal => principal;
        public TimeSpan Timeout => timeout;
        public bool IsAbandoned => Task.IsCompleted;
    }

    private sealed class QuestionCall(LeaseQuestion question, long lease, Principal principal, TimeSpan timeout)
        : Call(principal, timeout), IFrontQuestion
    {
        public LeaseQuestion Question => question;
        public long Lease => lease;
    }

    private sealed class WriteCall(Write write, int bytes, WritePromise promise, Principal principal, TimeSpan timeout)
        : Call(principal, timeout), IFrontWrite
    {
        private readonly WriteOperation[] _operations =
            write.Command is { } command ? [Encoded(command)] : write.Operations;

        private readonly bool _returnsPrevious = write.ReturnPrevious;

        public int Bytes => bytes;
        public WritePromise Promise => promise;
        public CallerNumber? Number { get; } = write.Number;
        public ResultMemory? Result { get; } = write.Result;

        public WriteRequest Encode(long session, long number, long lowWater) =>
            WriteRequestCodec.Create(session, number, lowWater, _operations, _returnsPrevious);

        // A command that cannot be encoded and decoded must fail on its caller's thread, and not in a replica.
        private static WriteOperation Encoded(Command command)
        {
            var operation = new WriteOperation(CommandCodec.KindOf(command), default, CommandCodec.Encode(command));
            CommandCodec.Decode(operation.Kind, operation.Value, out _);
            return operation;
        }
    }
}
