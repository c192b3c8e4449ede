using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages of administration.</summary>
internal static class AdminCodec
{
    internal static WireWriter Encode(StopNode stop)
    {
        var writer = new WireWriter(16);
        writer.Int(1, stop.Id);
        writer.Bool(2, stop.Clean);
        writer.String(3, stop.Secret);
        return writer;
    }

    internal static StopNode DecodeStop(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new StopNode(Id: m.Int(1), Clean: m.Bool(2), Secret: m.OptionalString(3));
    }

    internal static WireWriter Encode(PartitionNode partition)
    {
        var writer = new WireWriter();
        writer.Int(1, partition.Id);
        writer.Bool(2, partition.Cut);
        foreach (var node in partition.Reachable) writer.AlwaysString(3, node);
        writer.Bool(4, partition.HealingOnly);
        writer.String(5, partition.Secret);
        return writer;
    }

    internal static PartitionNode DecodePartition(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new PartitionNode(
            Id: m.Int(1), Cut: m.Bool(2), Reachable: m.Strings(3, ClientLimits.Nodes), HealingOnly: m.Bool(4),
            Secret: m.OptionalString(5));
    }

    internal static WireWriter Encode(CheckpointNode request)
    {
        var writer = new WireWriter();
        writer.Int(1, request.Id);
        writer.Int(2, (int)request.Purpose);
        return writer;
    }

    internal static CheckpointNode DecodeCheckpoint(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var purpose = (CheckpointPurpose)m.Int32(2);
        return new CheckpointNode(m.Int(1), Enum.IsDefined(purpose) ? purpose : CheckpointPurpose.Save);
    }

    internal static WireWriter Encode(BackupRequest request)
    {
        var writer = new WireWriter();
        writer.Int(1, request.Id);
        writer.Int(2, request.At);
        writer.Bytes(3, request.After.Span);
        writer.Int(4, request.MaxBytes);
        return writer;
    }

    internal static BackupRequest DecodeBackupRequest(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new BackupRequest(Id: m.Int(1), At: m.Int(2), After: m.Bytes(3), MaxBytes: m.Int32(4));
    }

    internal static WireWriter Encode(BackupPart part)
    {
        var writer = new WireWriter(part.Part.Length + 64);
        writer.Int(1, part.Id);
        writer.Int(2, part.At);
        writer.Bytes(3, part.Part.Span);
        writer.Id(4, part.Cluster);
        writer.Int(5, part.FrameSize);
        writer.Int(6, (long)part.Error);
        writer.String(7, part.Text);
        return writer;
    }

    internal static BackupPart DecodeBackupPart(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new BackupPart(
            Id: m.Int(1), At: m.Int(2), Part: m.Bytes(3), Cluster: m.Id(4), FrameSize: m.Int32(5),
            m.Enum<AccessError>(6), Text: m.OptionalString(7));
    }

    internal static WireWriter Encode(AdminReply reply)
    {
        var writer = new WireWriter();
        writer.Int(1, reply.Id);
        writer.Bool(2, reply.Done);
        writer.String(3, reply.Text);
        writer.Int(4, (long)reply.Error);
        return writer;
    }

    internal static AdminReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new AdminReply(Id: m.Int(1), Done: m.Bool(2), Text: m.OptionalString(3), m.Enum<AccessError>(4));
    }
}
