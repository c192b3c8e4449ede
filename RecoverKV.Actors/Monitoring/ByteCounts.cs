namespace RecoverKV.Actors.Monitoring;

/// <summary>The bytes of the messages in each direction. Thread-safe.</summary>
internal sealed class ByteCounts
{
    private long _sent, _received, _sentMessages;

    public long Sent => Volatile.Read(ref _sent);

    public long Received => Volatile.Read(ref _received);

    public long SentMessages => Volatile.Read(ref _sentMessages);

    public void AddSent(int bytes)
    {
        Interlocked.Add(ref _sent, bytes);
        Interlocked.Increment(ref _sentMessages);
    }

    public void AddReceived(int bytes) => Interlocked.Add(ref _received, bytes);
}
