using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Grpc.Core;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Requests;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Maintenance service. Thread-safe.</summary>
internal sealed class MaintenanceService(Backend backend)
{
    private readonly EtcdSettings _etcd = backend.Settings.Etcd;

    /// <summary>
    /// The version that clients see for the cluster as a whole: that of the server, with the patch 0.
    /// </summary>
    public string ClusterVersion => $"{_etcd.Version.Major}.{_etcd.Version.Minor}.0";

    public async Task<Api.StatusResponse> StatusAsync(
        Caller caller, Api.StatusRequest _, CancellationToken cancellation)
    {
        var status = await backend.StatusAsync(cancellation);
        var (size, quota) = status.Figures is { } figures
            ? (figures.MemoryBytes, figures.MemoryQuota)
            : (0, backend.Settings.Quota.Memory);
        var response = new Api.StatusResponse
        {
            Header = backend.Header(status.Revision),
            Version = _etcd.Version.ToString(),
            StorageVersion = ClusterVersion,
            // Tools divide by it, and the JSON gateway leaves out a zero.
            DbSize = Math.Max(1, size),
            DbSizeInUse = Math.Max(1, size),
            DbSizeQuota = quota,
            Leader = status.Sequencer is { } leader ? backend.MemberIdOf(leader) : 0,
            IsLearner = backend.IsLearner,
            RaftIndex = (ulong)status.CommittedUid,
            RaftAppliedIndex = (ulong)status.AppliedUid,
            RaftTerm = (ulong)status.Epoch,
        };
        if (status.Sequencer is null) response.Errors.Add(EtcdErrors.NoLeader.Status.Detail);
        if (status.Reason is { } reason) response.Errors.Add(reason);
        return response;
    }

    /// <summary>
    /// There are no alarms to list or to clear, because a full cluster accepts writes again as soon as it has space.
    /// </summary>
    public async Task<Api.AlarmResponse> AlarmAsync(
        Caller caller, Api.AlarmRequest request, CancellationToken cancellation)
    {
        // Any user may list them, as `etcdctl endpoint health` does.
        if (request.Action != Api.AlarmRequest.Types.AlarmAction.Get)
            await caller.RequireAsync(Requirement.Root, "change alarms", cancellation);
        return request.Action == Api.AlarmRequest.Types.AlarmAction.Activate
            ? throw EtcdErrors.Other(StatusCode.Unimplemented, "RecoverKV has no alarms to activate")
            : new Api.AlarmResponse { Header = await backend.HeaderAsync(cancellation) };
    }

    /// <summary>There is nothing to do, because a node shrinks its files by itself.</summary>
    public async Task<Api.DefragmentResponse> DefragmentAsync(
        Caller caller, Api.DefragmentRequest _, CancellationToken cancellation) =>
        new() { Header = await backend.HeaderAsync(cancellation) };

    public async Task<Api.HashResponse> HashAsync(Caller caller, Api.HashRequest _, CancellationToken cancellation)
    {
        var status = await backend.StatusAsync(cancellation);
        return new Api.HashResponse { Header = backend.Header(status.Revision), Hash = (uint)status.Digest };
    }

    /// <summary>A hash of all keys as of a revision, which is equal on all nodes.</summary>
    public async Task<Api.HashKVResponse> HashKvAsync(
        Caller caller, Api.HashKVRequest request, CancellationToken cancellation)
    {
        var current = await caller.RevisionAsync(ReadConsistency.Stale, cancellation);
        var revision = request.Revision > 0 ? request.Revision : current;
        var hash = new Crc32();
        await foreach (var page in RangeReader.PagesAsync(caller, KeyRange.All, revision, cancellation))
            foreach (var item in page.Items()) Append(hash, item);
        return new Api.HashKVResponse
        {
            Header = backend.Header(current),
            Hash = hash.GetCurrentHashAsUInt32(),
            HashRevision = revision,
            CompactRevision = -1,
        };
    }

    private static void Append(Crc32 hash, in ScanItem item)
    {
        Span<long> numbers = [item.Key.Length, item.Value.Length, item.Numbers.ModRevision, item.Numbers.Lease];
        if (!BitConverter.IsLittleEndian) BinaryPrimitives.ReverseEndianness(numbers, numbers);
        hash.Append(MemoryMarshal.AsBytes(numbers));
        hash.Append(item.Key.Bytes.Span);
        hash.Append(item.Value.Span);
    }
}
