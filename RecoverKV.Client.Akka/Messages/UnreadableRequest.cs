namespace RecoverKV.Client.Akka;

/// <summary>Stands in for a message that could not be sent or read, so that its sender still gets a reply.</summary>
/// <param name="Reason">Why the message is refused, as one sentence.</param>
internal sealed record UnreadableRequest(string Reason) : StoreRequest;
