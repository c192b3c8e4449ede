namespace RecoverKV.Client.Akka;

/// <summary>
/// Starts a watch. The sender of this message is the subscriber, so send it with <c>Tell</c>, not <c>Ask</c>.
/// </summary>
/// <remarks>
/// The subscriber receives <see cref="WatchStarted"/> and then <see cref="WatchEvents"/>, both from an actor that
/// serves only this watch. It answers each <see cref="WatchEvents"/> with <see cref="WatchAck"/>. That actor stops when
/// the subscriber terminates, sends <see cref="WatchCancel"/> or loses its connection. If the watch fails, at the start
/// or later, the last message is a <see cref="NotApplied"/>.
/// </remarks>
public sealed record Watch : StoreRequest
{
    /// <summary>Creates a request to watch one key.</summary>
    public Watch(Key key) : this(KeyRange.Only(key)) { }

    /// <summary>Creates a request to watch a range of keys.</summary>
    public Watch(KeyRange range) => Range = range.Detach();

    /// <summary>The keys to watch.</summary>
    public KeyRange Range { get; }

    /// <summary>The first revision and the kinds of events. By default, puts and deletions from now on.</summary>
    public WatchOptions Options
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(value));
    } = new();
}

/// <summary>The first reply to <see cref="Watch"/>. It needs no acknowledgement.</summary>
/// <param name="Revision">The watch reports every change after this revision.</param>
public sealed record WatchStarted(long Revision) : StoreReply;

/// <summary>The next events of a watch. No more follow until the subscriber answers with <see cref="WatchAck"/>.
/// </summary>
/// <param name="Events">At least one event, in revision order. A large revision spans several messages;
/// <see cref="WatchEvent.IsLast"/> marks its end.</param>
public sealed record WatchEvents(IReadOnlyList<WatchEvent> Events) : StoreReply;

/// <summary>Asks for the next events. Send it to the sender of <see cref="WatchEvents"/>.</summary>
public sealed record WatchAck : StoreMessage
{
    private WatchAck()
    {
    }

    /// <summary>The message.</summary>
    public static WatchAck Instance { get; } = new();
}

/// <summary>Ends a watch. Send it to the sender of <see cref="WatchStarted"/> or <see cref="WatchEvents"/>.</summary>
public sealed record WatchCancel : StoreMessage
{
    private WatchCancel()
    {
    }

    /// <summary>The message.</summary>
    public static WatchCancel Instance { get; } = new();
}
