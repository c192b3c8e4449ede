namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages of writes. Values are slices of the decoded buffer.</summary>
internal static class WritesCodec
{
    internal static WireWriter Encode(WriteBatch batch)
    {
        var writer = new WireWriter(SizeOf(batch));
        Write(writer, batch);
        return writer;
    }

    /// <summary>At least the size of the encoded batch.</summary>
    internal static int SizeOf(WriteBatch batch)
    {
        var size = 48;
        foreach (var request in batch.Requests.Items()) size += request.Encoded.Length + 8;
        return size;
    }

    internal static void Write(WireWriter writer, WriteBatch batch)
    {
        foreach (var request in batch.Requests.Items()) writer.AlwaysBytes(1, request.Encoded.Span);
        writer.Id(2, batch.Cluster);
    }

    internal static WriteBatch DecodeBatch(ReadOnlyMemory<byte> encoded)
    {
        var requests = new List<WriteRequest>();
        var operations = 0;
        var cluster = Guid.Empty;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1:
                    var request = WriteRequestCodec.Decode(reader.Bytes());
                    operations += request.Elements;
                    if (operations > ClientLimits.OperationsOfBatch)
                        throw new FormatException("The message has too many operations.");
                    ClientLimits.Add(requests, request, ClientLimits.BatchItems);
                    break;
                case 2: cluster = reader.Id(); break;
                default: reader.Skip(); break;
            }
        }

        return new WriteBatch(requests, cluster);
    }

    internal static WireWriter Encode(WriteReplies replies)
    {
        var size = 256;
        foreach (var answer in replies.Answers.Items())
        {
            size += 48;
            size += SizeOf(answer.Previous);
        }

        var writer = new WireWriter(size);
        foreach (var answer in replies.Answers.Items())
        {
            var mark = writer.Begin(1);
            writer.Int(1, answer.Session);
            writer.Int(2, answer.Number);
            writer.Int(3, (long)answer.Status);
            writer.Int(4, answer.Uid);
            Write(writer, 5, answer.Previous);
            writer.String(6, answer.Text);
            writer.Bool(7, answer.PreviousOmitted);
            writer.Int(8, answer.Revision);
            if (answer.Transaction is { } transaction) CommandCodec.Write(writer, 9, transaction);
            writer.Int(10, (long)answer.Error);
            writer.End(mark);
        }

        if (replies.View is { } view) ClusterCodec.Write(writer, 2, view);
        return writer;
    }

    internal static WriteReplies DecodeReplies(ReadOnlyMemory<byte> encoded)
    {
        var answers = new List<WriteAnswer>();
        ClusterView? view = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: ClientLimits.Add(answers, DecodeAnswer(reader.Bytes()), ClientLimits.BatchItems); break;
                case 2: view = ClusterCodec.DecodeView(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new WriteReplies(answers, view);
    }

    /// <summary>About the room that <see cref="Write(WireWriter, int, Version[])"/> needs.</summary>
    internal static int SizeOf(Version?[] versions)
    {
        var size = 0;
        for (var i = 0; i < versions.Length; i++) size += versions[i] is { } version ? version.Value.Length + 24 : 2;
        return size;
    }

    /// <summary>All versions of a list.</summary>
    internal static void Write(WireWriter writer, int field, Version?[] versions)
    {
        for (var i = 0; i < versions.Length; i++) Write(writer, field, versions[i]);
    }

    /// <summary>A version in a list; uid 0, which no write has, stands for an absent key.</summary>
    internal static void Write(WireWriter writer, int field, Version? version)
    {
        var mark = writer.Begin(field);
        if (version is not null)
        {
            writer.Bytes(1, version.Value.Span);
            writer.Int(2, version.Uid);
            writer.Int(3, version.ModRevision);
        }

        writer.End(mark);
    }

    internal static Version? DecodeVersion(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> value = default;
        long uid = 0, revision = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: value = reader.Bytes(); break;
                case 2: uid = reader.Int(); break;
                case 3: revision = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return uid == 0 ? null : new Version(value, uid) { ModRevision = revision };
    }

    private static WriteAnswer DecodeAnswer(ReadOnlyMemory<byte> encoded)
    {
        long session = 0, number = 0, uid = 0, revision = 0;
        TransactionOutcome? transaction = null;
        var status = WriteStatus.Done;
        Version?[] previous = [];
        var count = 0;
        string? text = null;
        var omitted = false;
        var error = AccessError.None;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: session = reader.Int(); break;
                case 2: number = reader.Int(); break;
                case 3: status = reader.WriteStatus(); break;
                case 4: uid = reader.Int(); break;
                case 5:
                    var version = DecodeVersion(reader.Bytes());
                    if (count == 0) previous = new Version?[reader.Items(field, ClientLimits.Operations)];
                    previous[count++] = version;
                    break;
                case 6: text = reader.OptionalString(); break;
                case 7: omitted = reader.Bool(); break;
                case 8: revision = reader.Int(); break;
                case 9: transaction = CommandCodec.ReadOutcome(reader.Bytes()); break;
                case 10: error = reader.AccessError(); break;
                default: reader.Skip(); break;
            }
        }

        return new WriteAnswer(session, number, status, uid, previous, text, omitted, revision, transaction, error);
    }
}
