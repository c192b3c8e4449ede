namespace RecoverKV.Actors.Logs;

/// <summary>One logged event.</summary>
/// <param name="Type">What has happened.</param>
/// <param name="Message">The text for the operator. It may contain untrusted text.</param>
/// <param name="Fields">Named values for programs. Another thread reads them later, so use numbers and strings.</param>
internal sealed record LoggedEvent(LogEventType Type, string Message, params (string Name, object Value)[] Fields)
{
    /// <summary>When it happened, in UTC.</summary>
    public DateTime Time { get; init; } = DateTime.UtcNow;

    /// <summary>The part of the node that logged it.</summary>
    public string Source { get; init; } = "";

    /// <summary>The failure that caused it, if any.</summary>
    public Exception? Exception { get; init; }

    /// <summary>Whether <c>log-level = WARNING</c> shows it although it is no problem.</summary>
    public bool IsAnnounced { get; init; }

    /// <summary>The message. This is what loggers in a user's own <c>akka.loggers</c> print.</summary>
    public override string ToString() => Message;
}
