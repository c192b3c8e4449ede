using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>Takes writes and keep-alives to the sequencer. A write is queued before its method returns.</summary>
internal interface IWriter
{
    /// <summary>The id of the cluster. It is known once a write has been answered.</summary>
    Guid ClusterId { get; }

    Task<WriteResult> WriteAsync(Write write, CancellationToken cancellation);

    /// <inheritdoc cref="RecoverKvClient.KeepAliveAsync"/>
    Task<LeaseState?> KeepAliveAsync(long id, CancellationToken cancellationToken);
}

/// <summary>Operations on keys, or a command.</summary>
internal readonly record struct Write(WriteOperation[] Operations, bool ReturnPrevious = false)
{
    public Write(Command command) : this([]) => Command = command;

    public Command? Command { get; }

    /// <summary>R9: null unless the caller numbers it.</summary>
    public CallerNumber? Number { get; init; }

    /// <summary>Counts its result in a node's front; null in an application.</summary>
    public ResultMemory? Result { get; init; }

    /// <summary>Opens a session, whose id is the uid of the result.</summary>
    public static Write OpenSession() =>
        new([]) { Number = new CallerNumber(default, 0, Random.Shared.NextInt64(1, long.MaxValue)) };

    /// <summary>Why the nodes would refuse it; null if it is valid.</summary>
    public InvalidRequestException? Broken(ClusterView view, Principal? principal, out int bytes)
    {
        bytes = 64;
        if (this is { Number.Session: 0, Operations: [], Command: null }) return null;
        var broken = Command is null
            ? Limits.Broken(Operations, view, out bytes)
            : CommandLimits.Broken(Command, view, out bytes);
        if (broken is not null || principal?.Kind is PrincipalKind.GrpcEndpoint or PrincipalKind.Node) return broken;
        return Command is null ? ReservedPrefix.Broken(Operations) : ReservedPrefix.Broken(Command);
    }
}
