namespace RecoverKV.Client;

/// <summary>A stand-in for a <see cref="RecoverKvClient"/> that connects in the background.</summary>
internal interface IConnectingClient
{
    /// <summary>Waits for the connected client as long as a call would.</summary>
    Task<RecoverKvClient> PinAsync(CancellationToken cancellation);
}
