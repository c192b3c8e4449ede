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
    }

    internal static ChangeAccess DecodeChange(ReadOnlyMemory<byte> encoded)
    {
        var change = new ChangeAccess(AccessAction.Enable);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: change = change with { Action = reader.Member(AccessAction.RevokePermission) }; break;
                case 2: change = change with { User = reader.String() }; break;
                case 3: change = change with { Role = reader.String() }; break;
                case 4: change = change with { Hash = reader.Bytes() }; break;
                case 5: change = change with { Permission = DecodePermission(reader.Bytes()) }; break;
                default: reader.Skip(); break;
            }
        }

        return change;
    }

    internal static void Write(WireWriter writer, int field, Permission permission)
    {
        var mark = writer.Begin(field);
        writer.Int(1, (long)permission.Type);
        RangesCodec.Write(writer, 2, permission.Range);
        writer.End(mark);
    }

    internal static Permission DecodePermission(ReadOnlyMemory<byte> encoded)
    {
        var (type, range) = (PermissionType.Read, KeyRange.All);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: type = reader.Member(PermissionType.ReadWrite); break;
                case 2: range = RangesCodec.ReadRange(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new Permission(type, range);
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
        var request = new AccessRequest(0, AccessQuestion.Status);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: request = request with { Id = reader.Int() }; break;
                case 2: request = request with { Question = reader.Member(AccessQuestion.Role) }; break;
                case 3: request = request with { Name = reader.String() }; break;
                case 4: request = request with { Cluster = reader.Id() }; break;
                default: reader.Skip(); break;
            }
        }

        return request;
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
        var (names, permissions) = (new List<string>(), new List<Permission>());
        var reply = new AccessReply(0, ReadStatus.Done) { Names = names, Permissions = permissions };
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: reply = reply with { Id = reader.Int() }; break;
                case 2: reply = reply with { Status = reader.ReadStatus() }; break;
                case 3: reply = reply with { Error = reader.AccessError() }; break;
                case 4: reply = reply with { Text = reader.OptionalString() }; break;
                case 5: reply = reply with { IsEnabled = reader.Bool() }; break;
                case 6: reply = reply with { Revision = reader.Int() }; break;
                case 7: ClientLimits.Add(names, reader.String(), MaxItems); break;
                case 8: reply = reply with { More = reader.Bool() }; break;
                case 9: reply = reply with { HasPassword = reader.Bool() }; break;
                case 10: ClientLimits.Add(permissions, DecodePermission(reader.Bytes()), MaxItems); break;
                case 11: reply = reply with { View = ClusterCodec.DecodeView(reader.Bytes()) }; break;
                default: reader.Skip(); break;
            }
        }

        return reply;
    }
}
