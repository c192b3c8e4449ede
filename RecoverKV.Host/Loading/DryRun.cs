using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Host.Records;
using RecoverKV.Server;

namespace RecoverKV.Host.Loading;

/// <summary>Takes the place of the cluster in <c>load --dry-run</c>. It shows the first records, and refuses those
/// that the cluster would refuse, or else a new one with the default limits.</summary>
/// <param name="show">Prints one line.</param>
/// <param name="plan">Checks the records against a cluster; null without one.</param>
internal sealed class DryRun(Action<string> show, LoadPlan? plan)
{
    private const int ShownRecords = 5;

    private long _count;

    public int MaxKeyBytes => plan?.View.MaxKeyBytes ?? SizeLimits.Default.Key;

    public int MaxValueBytes => plan?.View.MaxValueBytes ?? SizeLimits.Default.Value;

    /// <exception cref="InvalidRequestException">The record would be refused.</exception>
    public Task PutAsync(Record record)
    {
        Check("key", record.Key.Length, MaxKeyBytes);
        Check("value", record.Value.Length, MaxValueBytes);
        if (ReservedKeys.Holds(new Key(record.Key)))
            throw new InvalidRequestException("the key is reserved for the gRPC endpoint");
        if (_count++ < ShownRecords)
            show($"would store {Printable.Quote(record.Key)} = {Printable.Quote(record.Value)}");
        return plan?.AddAsync(record) ?? Task.CompletedTask;
    }

    private void Check(string what, int length, int limit)
    {
        if (length > limit)
            throw new InvalidRequestException(
                $"the {what} has {length} bytes; limits.{what} is {limit}{(plan is null ? " by default" : "")}");
    }
}
