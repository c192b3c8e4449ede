using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>Fills in a gRPC request by the names of its fields, so that a new method needs no code here. Reads cover
/// all data, and writes leave it alone.</summary>
internal static class ProtoRequests
{
    private static readonly long[] Limits = [3000, 0, 50];

    public static IMessage Of(MessageDescriptor type, Flood flood, int caller, int message)
    {
        var request = type.Parser.ParseFrom(ByteString.Empty);
        foreach (var field in type.Fields.InDeclarationOrder())
        {
            if (ValueOf(field, flood, caller, message) is not { } value) continue;
            if (!field.IsRepeated) field.Accessor.SetValue(request, value);
            else foreach (var item in (object[])value) ((IList)field.Accessor.GetValue(request)).Add(item);
        }

        return request;
    }

    private static object? ValueOf(FieldDescriptor field, Flood flood, int caller, int message) =>
        (field.ContainingType.Name, field.Name) switch
        {
            ("RangeRequest" or "WatchCreateRequest", "key") => Bytes(FloodData.Prefix),
            ("RangeRequest" or "WatchCreateRequest", "range_end") => Bytes(FloodData.PrefixEnd),
            ("RangeRequest", "limit") => Limits[caller % Limits.Length],
            // Every transaction reads a range, and half of them also write.
            ("TxnRequest", "success") => Enumerable.Range(0, 1 + caller / 3 % 2)
                .Select(i => (object)Of(field.MessageType, flood, caller, i)).ToArray(),
            ("RequestOp", var name) => name == (message == 0 ? "request_range" : "request_put")
                ? Of(field.MessageType, flood, caller, message)
                : null,
            ("LeaseKeepAliveRequest" or "LeaseTimeToLiveRequest", "ID") or ("LockRequest" or "CampaignRequest", "lease")
                => flood.LeaseOf(caller, message),
            ("LeaseRevokeRequest", "ID") => long.MaxValue,
            ("DeleteRangeRequest" or "UnlockRequest", "key") => Bytes("absent"),
            ("StateRequest", "clientID") => $"client{caller}",
            (_, "clientID") => FloodData.ClientId,
            (_, "serversList") => $"127.0.0.1:{flood.Ports.Native}",
            (_, "create_request" or "perm" or "leader") => Of(field.MessageType, flood, caller, message),
            (_, "key") => Bytes(FloodData.KeyOf(caller)),
            (_, "value") => UnsafeByteOperations.UnsafeWrap(FloodData.ValueOf(caller)),
            (_, "prev_kv" or "keys") => true,
            (_, "name" or "user" or "role" or "password") =>
                field.FieldType == FieldType.Bytes ? Bytes("name") : "name1",
            (_, "list_services") => "*",
            _ => null,
        };

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);
}
