using Akka.Actor;
using Akka.Dispatch;
using Akka.Event;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;

namespace RecoverKV.Server.ActorApi;

/// <summary>Passes the log of the endpoint's actor system to its sanitized, rate-limited warnings. Clients that come
/// and go are not worth a line.</summary>
internal sealed class EndpointLogger : ReceiveActor, IRequiresMessageQueue<ILoggerMessageQueueSemantics>
{
    /// <summary>Called by Akka.</summary>
    public EndpointLogger()
    {
        var connections = ClientConnections.Of(Context.System);
        var warnings = connections.Warnings;
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(e =>
        {
            var text = $"{e.Message}";
            // Both explain why a client gets no reply: it uses another address of this node, or another serializer.
            if (text.Contains("for non-local recipient", StringComparison.Ordinal)
                || text.StartsWith("Deserialization failed", StringComparison.Ordinal))
                warnings.Add(LogEvents.ClientMessageDropped, text);
            // Akka throws for a path that it cannot parse, and then ends that client's association.
            else if (e is Error { Cause.Message: "Error while decoding incoming Akka PDU" })
                warnings.Add(LogEvents.ClientDisconnected, "Closed a connection that sent a malformed envelope.");
            else if (e is Error { Cause: { } cause } && !StderrLogger.IsAboutConnections(e))
                connections.Errors.Report(e.LogSource, cause);
            else if (e is Error && !StderrLogger.IsAboutConnections(e))
                warnings.Add(LogEvents.EndpointError, text);
        });
    }
}
