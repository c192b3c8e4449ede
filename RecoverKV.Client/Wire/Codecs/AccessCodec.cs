using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of <see cref="ChangeAccess"/>, <see cref="AccessRequest"/> and
/// <see cref="AccessReply"/>.</summary>
internal static class AccessCodec
{
    // More than fit in a user or a role.
    private const int MaxItems = 16 * 1024;

    internal static void Write(WireWriter writer, ChangeAccess change)
    {
        writer.Int(1, (long)change.Action);
        writer.String(2, change.User);
        writer.String(3, change.Role);
        writer.Bytes(4, change.Hash.Span);
        if (change.Permission is { } permission) Write(writer, 5, permission);
        writer.Bool(6, change.LeavesSpacesOpen);
    }

    internal static ChangeAccess DecodeChange(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new ChangeAccess(m.Enum<AccessAction>(1))
        {
            User = m.String(2),
            Role = m.String(3),
            Hash = m.Bytes(4),
            Permission = m.Message(5, DecodePermission),
            LeavesSpacesOpen = m.Bool(6),
        };
    }

    internal static WireWriter Encode(Permission permission)
    {
        var writer = new WireWriter(32);
        writer.Int(1, (long)permission.Type);
        RangesCodec.Write(writer, 2, permission.Range);
        return writer;
    }

    private static void Write(WireWriter writer, int field, Permission permission) =>
        writer.AlwaysBytes(field, Encode(permission).Written);

    internal static Permission DecodePermission(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new Permission(m.Enum<PermissionType>(1), m.Message(2, RangesCodec.ReadRange));
    }

    internal static WireWriter Encode(AccessRequest request)
    {
        var writer = new WireWriter();
        writer.Int(1, request.Id);
        writer.Int(2, (long)request.Question);
        writer.String(3, request.Name);
        writer.Id(4, request.Cluster);
        return writer;
    }

    internal static AccessRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new AccessRequest(Id: m.Int(1), m.Enum<AccessQuestion>(2), Name: m.String(3), Cluster: m.Id(4));
    }

    internal static WireWriter Encode(AccessReply reply)
    {
        var writer = new WireWriter();
        writer.Int(1, reply.Id);
        writer.Int(2, (long)reply.Status);
        writer.Int(3, (long)reply.Error);
        writer.String(4, reply.Text);
        writer.Bool(5, reply.IsEnabled);
        writer.Int(6, reply.Revision);
        foreach (var name in reply.Names) writer.AlwaysString(7, name);
        writer.Bool(8, reply.More);
        writer.Bool(9, reply.HasPassword);
        foreach (var permission in reply.Permissions) Write(writer, 10, permission);
        if (reply.View is { } view) ClusterCodec.Write(writer, 11, view);
        return writer;
    }

    internal static AccessReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new AccessReply(Id: m.Int(1), m.Enum<ReadStatus>(2))
        {
            Error = m.Enum<AccessError>(3),
            Text = m.OptionalString(4),
            IsEnabled = m.Bool(5),
            Revision = m.Int(6),
            Names = m.Strings(7, MaxItems),
            More = m.Bool(8),
            HasPassword = m.Bool(9),
            Permissions = m.Messages(10, DecodePermission, MaxItems),
            View = m.Message(11, ClusterCodec.DecodeView),
        };
    }
}
