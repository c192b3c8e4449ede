using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>The JSON of the catalogue and of the calls between nodes. The serializer alone is not enough: it
/// leaves a missing field null, and accepts null in an array.</summary>
internal static class NodeJson
{
    public static byte[] Encode<T>(T value) =>
        JsonSerializer.SerializeToUtf8Bytes(value, typeof(T), NodeJsonContext.Default);

    /// <exception cref="JsonException">It is malformed or incomplete.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> json)
    {
        try
        {
            var value = (T?)JsonSerializer.Deserialize(json, typeof(T), NodeJsonContext.Default);
            Check(value);
            return value!;
        }
        catch (NotSupportedException e)
        {
            throw new JsonException("a record does not begin with its \"$type\"", e);
        }
    }

    private static void Check(object? value)
    {
        switch (value)
        {
            case null:
                throw new JsonException("a required value is missing or null");
            case object?[] items:
                Array.ForEach(items, Check);
                break;
            case CatalogueDelta delta:
                Check(delta.Records);
                break;
            case NodeRecord node:
                CheckAll(node.Name, node.Address, node.Zone);
                break;
            case SpaceRecord space:
                CheckAll(space.Name, space.Nodes, space.Leaving, space.Target, space.Warnings ?? []);
                if (space.Kept is not null) Check(space.Kept.Space);
                if (SpaceName.Check(space.Name) is { } problem) throw new JsonException(problem);
                if (space.Quota is < 0 or > SpaceRecord.MaxQuota || space.Overuse > 2 * SpaceRecord.MaxQuota)
                    throw new JsonException($"the quota of the key space {space.Name} is out of range");
                break;
            case NodeCall.Sync sync:
                Check(sync.Delta);
                break;
            case NodeCall.HandOver handOver:
                Check(handOver.To);
                break;
            case NodeCall.Upload upload:
                Check(upload.Data);
                break;
            case NodeCall.Backup backup:
                Check(backup.Data);
                break;
            case NodeCall.Announce announce:
                Check(announce.Node);
                break;
            case NodeCall.Inspect inspect:
                Check(inspect.Space);
                break;
            case NodeCall.Prepare { Source: { } source }:
                Check(source);
                break;
            case OrphanReport orphan:
                Check(orphan.Space);
                break;
            case NodeResponse response:
                if (response.Former is not null) Check(response.Former);
                if (response.Remains is not null) Check(response.Remains.View);
                if (response.Report is not null) Check(response.Report);
                if (response.Delta is not null) Check(response.Delta);
                if (response.Nodes is not null) Check(response.Nodes);
                break;
            case NodeReport report:
                CheckAll(report.Zone, report.Ports, report.Replicas, report.Orphans);
                var replicas = report.Default is { } first ? [first, .. report.Replicas] : report.Replicas;
                Check(replicas);
                if (replicas.CountBy(replica => replica.Space).Any(count => count.Value > 1))
                    throw new JsonException("a node reports a key space twice");
                break;
            case ReplicaReport replica:
                CheckAll(replica.Members, replica.InSync);
                break;
        }
    }

    private static void CheckAll(params object?[] values) => Check(values);
}
