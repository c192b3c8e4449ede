using Google.Protobuf;
using RecoverKV.Client;

namespace RecoverKV.Server.Etcd;

/// <summary>Translates permissions between etcd's API and the native one. In etcd a range of keys begins at a zero byte
/// at the lowest, and ends with a zero byte if it has no end.</summary>
internal static class Permissions
{
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    /// <summary>The keys of a permission; null if no key can be among them.</summary>
    public static KeyRange? Range(ByteString key, ByteString end)
    {
        if (end.IsEmpty) return key.IsEmpty ? null : KeyRange.Only(new Key(key.Memory));
        var range = end == Zero ? KeyRange.OfBounds(key.Memory, null) : KeyRange.OfBounds(key.Memory, end.Memory);
        return range.IsEmpty ? null : key == Zero ? KeyRange.OfBounds(default, range.To) : range;
    }

    public static Permission Native(Api.Permission? permission) =>
        permission is null ? throw EtcdErrors.PermissionNotGiven
        : Enum.IsDefined(permission.PermType) && Range(permission.Key, permission.RangeEnd) is { } range
            ? new Permission((PermissionType)permission.PermType, range)
        : throw EtcdErrors.InvalidAuthManagement;

    public static Api.Permission Etcd(Permission permission) => new()
    {
        PermType = (Api.Permission.Types.Type)permission.Type,
        Key = permission.Range.From.IsEmpty ? Zero : Responses.Bytes(permission.Range.From),
        RangeEnd = permission.Range.Single is not null ? ByteString.Empty
            : permission.Range.To is { } end ? Responses.Bytes(end)
            : Zero,
    };
}
