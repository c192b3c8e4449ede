using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Chaos.Load;
using RecoverKV.Server.Etcd;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Chaos.Etcd;

/// <summary>The calls of etcd's API that the history does not record: leases and short watches, whose responses are
/// read back like all others, and with authentication the puts that show as which user a write is checked.</summary>
internal sealed class EtcdSideLoad(EtcdChannels channels)
{
    private const int LeaseSeconds = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500), WatchTime = TimeSpan.FromSeconds(2);

    /// <summary>The prefix that only this user may write.</summary>
    public static string PrefixOf(string? user) => $"users/{user}/";

    /// <summary>Grants a lease, attaches a key and revokes the lease, again and again.</summary>
    /// <param name="otherUser">The user whose keys this one must not be able to write; null for none.</param>
    /// <param name="end">Ends it.</param>
    public Task WriteAsync(string? otherUser, CancellationToken end) => RepeatAsync(
        async () =>
        {
            var lease = await channels.CallAsync<Api.LeaseGrantResponse>(
                "Lease/LeaseGrant", new Api.LeaseGrantRequest { TTL = LeaseSeconds }, r => r.Header);
            await PutAsync(channels.User, lease.ID);
            await channels.CallAsync<Api.LeaseRevokeResponse>(
                "Lease/LeaseRevoke", new Api.LeaseRevokeRequest { ID = lease.ID }, r => r.Header);
            if (otherUser is not null) await ExpectDenialAsync(otherUser);
        },
        end);

    /// <summary>Watches the load's keys at one node after the other.</summary>
    public Task WatchAsync(CancellationToken end) => RepeatAsync(
        async () =>
        {
            var (node, began) = (channels.Next(), MonotonicClock.Now);
            using var call = channels.Watch(node, new CallOptions(deadline: DateTime.UtcNow + WatchTime));
            var watch = new Api.WatchCreateRequest
            {
                Key = ByteString.CopyFrom(Words.All.From.Span),
                RangeEnd = ByteString.CopyFrom(Words.All.To!.Value.Span),
            };
            // If the stream has failed, the next read reports why.
            await call.RequestStream.WriteAsync(new Api.WatchRequest { CreateRequest = watch }, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await foreach (var response in call.ResponseStream.ReadAllAsync(CancellationToken.None))
                channels.ReadBack(node, "Watch/Watch", began, response.Header.Revision);
        },
        end);

    private async Task RepeatAsync(Func<Task> act, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            try
            {
                await act();
            }
            catch (RpcException e)
            {
                if (e.Is(EtcdErrors.PermissionDenied))
                    throw new InvalidDataException($"{channels.User} was denied a request on its own keys", e);
            }

            await Task.Delay(Pause, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ExpectDenialAsync(string owner)
    {
        try
        {
            await PutAsync(owner, lease: 0);
        }
        catch (RpcException e) when (e.Is(EtcdErrors.PermissionDenied))
        {
            return;
        }

        throw new InvalidDataException($"{channels.User} has put a key that only {owner} may write");
    }

    private Task<Api.PutResponse> PutAsync(string? owner, long lease) => channels.CallAsync<Api.PutResponse>(
        "KV/Put", new Api.PutRequest { Key = ByteString.CopyFromUtf8($"{PrefixOf(owner)}{lease}"), Lease = lease },
        r => r.Header);
}
